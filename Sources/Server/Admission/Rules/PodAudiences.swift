import APIRegistry
import JSONDocument
import KubernetesCore

/// The audiences of the service account tokens that a pod's volumes use: those of its projected
/// tokens and those that its CSI drivers request. The empty audience is the API server's own.
struct PodAudiences: Sendable {
  /// Returns a stored object, or nil. The namespace is empty for a cluster-scoped resource.
  typealias Lookup = (GroupVersionResource, _ namespace: String, _ name: String) -> JSONValue?

  private(set) var audiences: Set<ExactString> = []
  /// One error message for each claim, volume or driver that does not exist.
  private(set) var missingObjects: [String] = []

  private static let drivers = GroupVersionResource(group: "storage.k8s.io", resource: "csidrivers")

  /// The CSI driver that replaces each migrated in-tree volume source.
  private static let migratedDrivers = [
    "awsElasticBlockStore": "ebs.csi.aws.com", "azureDisk": "disk.csi.azure.com",
    "azureFile": "file.csi.azure.com", "cinder": "cinder.csi.openstack.org",
    "gcePersistentDisk": "pd.csi.storage.gke.io", "portworxVolume": "pxd.portworx.com",
    "vsphereVolume": "csi.vsphere.vmware.com",
  ]

  init(_ pod: JSONValue, lookup: Lookup) {
    for volume in pod.at("spec", "volumes")?.arrayValue ?? [] {
      for source in volume.at("projected", "sources")?.arrayValue ?? [] {
        guard let token = source["serviceAccountToken"], !token.isNull else { continue }
        audiences.insert(ExactString(token["audience"]?.stringValue ?? ""))
      }
      guard let source = source(of: volume, in: pod, lookup),
        let name = Self.driverName(of: source),
        let driver = find(Self.drivers, "csidriver.storage.k8s.io", name, lookup)
      else { continue }
      for request in driver.at("spec", "tokenRequests")?.arrayValue ?? [] {
        audiences.insert(ExactString(request["audience"]?.stringValue ?? ""))
      }
    }
  }

  /// Returns the spec of the PersistentVolume behind a pod's volume, or else the volume itself.
  private mutating func source(of volume: JSONValue, in pod: JSONValue, _ lookup: Lookup)
    -> JSONValue?
  {
    var claimName = volume.at("persistentVolumeClaim", "claimName")?.stringValue
    if volume.at("ephemeral", "volumeClaimTemplate") != nil {
      claimName = "\(pod.meta.name)-\(volume["name"]?.stringValue ?? "")"
    }
    guard let claimName else { return volume }
    guard
      let claim = find(
        .persistentVolumeClaims, "persistentvolumeclaim", claimName, in: pod.meta.namespace, lookup)
    else { return nil }
    let name = claim.at("spec", "volumeName")?.stringValue ?? ""
    return find(.persistentVolumes, "persistentvolume", name, lookup)?["spec"]
  }

  private static func driverName(of source: JSONValue) -> String? {
    source.at("csi", "driver")?.stringValue
      ?? migratedDrivers.first { source[$0.key]?.objectValue != nil }?.value
  }

  private mutating func find(
    _ resource: GroupVersionResource, _ singular: String, _ name: String, in namespace: String = "",
    _ lookup: Lookup
  ) -> JSONValue? {
    if let object = lookup(resource, namespace, name) { return object }
    missingObjects.append("\(singular) \(GoFormat.quoted(name)) not found")
    return nil
  }
}
