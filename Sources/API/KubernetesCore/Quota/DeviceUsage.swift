import JSONDocument

/// What decides by which names the devices of a claim count, beside the claim itself (KEP-5004).
///
/// A claim that was made for a pod which asked for devices as a resource is paid for by that pod, as far
/// as the pod counts by the same names.
public struct DeviceSurroundings: Sendable {
  /// On a claim that was made because a pod asked for devices as a resource.
  public static let annotation = "resource.kubernetes.io/extended-resource-claim"

  /// By device class: the resource as which pods may ask for its devices.
  private let resources: [String: String]
  /// By the names of claims: the pods that pay for them.
  private let payers: [String: JSONValue]

  public static let none = DeviceSurroundings(classes: [])

  /// - Parameters:
  ///   - classes: the device classes.
  ///   - claims: the claims of the namespace that may have payers, and others.
  ///   - pods: its pods.
  public init(classes: [JSONValue], claims: [JSONValue] = [], pods: [JSONValue] = []) {
    var resources: [String: String] = [:]
    for object in classes {
      guard let name = object.at("spec", "extendedResourceName")?.stringValue, !name.isEmpty
      else { continue }
      resources[Self.text(object, "name")] = name
    }
    self.resources = resources
    let made = claims.compactMap { claim in
      Self.owner(of: claim).map { (uid: $0.uid, claim: claim) }
    }
    guard !made.isEmpty else {
      payers = [:]
      return
    }
    // A pod pays for one: the one that it names, and until then for the first.
    let byOwner = Dictionary(grouping: made, by: \.uid).mapValues { $0.map(\.claim) }
    var payers: [String: JSONValue] = [:]
    for pod in pods {
      guard let claims = byOwner[Self.text(pod, "uid")] else { continue }
      let named = pod.at("status", "extendedResourceClaimStatus", "resourceClaimName")?.stringValue
      let paid =
        named.map { name in claims.first { Self.text($0, "name") == name } }
        ?? claims.min(by: Self.isOlder)
      if let paid { payers[Self.text(paid, "name")] = pod }
    }
    self.payers = payers
  }

  /// The pod that a claim was made for because of a resource; nil for other claims.
  public static func owner(of claim: JSONValue) -> (name: String, uid: String)? {
    guard claim.at("metadata", "annotations", annotation) == "true" else { return nil }
    let owners = claim.at("metadata", "ownerReferences")?.arrayValue ?? []
    guard let owner = owners.first(where: { $0["controller"] == true }), owner["kind"] == "Pod",
      owner["apiVersion"] == "v1", let name = owner["name"]?.stringValue,
      let uid = owner["uid"]?.stringValue
    else { return nil }
    return (name, uid)
  }

  private static func isOlder(_ left: JSONValue, _ right: JSONValue) -> Bool {
    (text(left, "creationTimestamp"), text(left, "name"))
      < (text(right, "creationTimestamp"), text(right, "name"))
  }

  private static func text(_ object: JSONValue, _ member: String) -> String {
    object.at("metadata", member)?.stringValue ?? ""
  }

  /// What a claim counts of the devices of each class, by the names of quotas.
  func usage(of claim: JSONValue, nowSeconds: Int64) -> [String: Quantity] {
    var usage: [String: Quantity] = [:]
    var asResources: [String: Quantity] = [:]
    for (name, count) in Self.devices(of: claim) {
      let amount = Quantity(count)
      usage[name + QuotaUsage.classSuffix] = amount
      asResources[QuotaUsage.classPrefix + name] = amount
      if let resource = resources[name] {
        asResources["requests.\(resource)", default: .zero] += amount
      }
    }
    let paid =
      payers[Self.text(claim, "name")].map { QuotaUsage.of($0, .pods, nowSeconds: nowSeconds) }
      ?? [:]
    for (name, amount) in asResources {
      let rest = paid[name].map { amount - $0 } ?? amount
      if !rest.isNegative, !rest.isZero { usage[name] = rest }
    }
    return usage
  }

  /// The most devices that a claim may get of each class.
  private static func devices(of claim: JSONValue) -> [String: Int64] {
    var total: [String: Int64] = [:]
    for request in claim.at("spec", "devices", "requests")?.arrayValue ?? [] {
      var largest: [String: Int64] = [:]
      let exact = request["exactly"].map { [$0] } ?? []
      for choice in exact + (request["firstAvailable"]?.arrayValue ?? []) {
        guard let name = choice["deviceClassName"]?.stringValue else { continue }
        // All devices of a pool are at most as many as one allocation may hold.
        let count =
          choice["allocationMode"]?.stringValue == "All" ? 32 : choice["count"]?.intValue ?? 1
        largest[name] = max(largest[name] ?? 0, count)
      }
      for (name, count) in largest { total[name, default: 0] &+= count }
    }
    return total
  }
}
