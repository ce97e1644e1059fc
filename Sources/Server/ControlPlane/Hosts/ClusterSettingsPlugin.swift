import APIRegistry
import ClusterConfiguration
import HostEnrollment
import JSONDocument
import KubernetesCore

/// Rejects an edit of the cluster's settings that the servers would ignore, and that a restore of a
/// later backup would fail on.
final class ClusterSettingsPlugin: ValidatingAdmission {
  let name: String = "ClusterSettings"

  private let running: ClusterSettings

  init(running: ClusterSettings) { self.running = running }

  func validates(_ target: AdmissionTarget) -> Bool {
    target.isCreateOrUpdate && target.groupResource == "configmaps"
  }

  func validate(_ object: JSONValue, _ request: AdmissionRequest) throws(APIStatus) {
    func text(_ object: JSONValue?) -> String? {
      object?.at("data", ClusterSettingsObject.key)?.stringValue
    }
    guard request.namespace == HostObjects.namespace, request.name == ClusterSettingsObject.name,
      text(object) != text(request.oldObject)
    else { return }
    let field = "data[\(ClusterSettingsObject.key)]"
    var failure = FieldError(.required, field, "a restore reads the cluster's settings from it")
    if let edited = text(object) {
      do {
        _ = try running.edited(to: edited, source: ClusterSettingsObject.key, warn: request.warn)
        return
      } catch { failure = FieldError(.forbidden, field, "\(error)") }
    }
    throw .invalid(kind: request.resource.kind, group: "", name: request.name, errors: [failure])
  }
}

extension ClusterSettings {
  private struct InvalidEdit: Error, CustomStringConvertible {
    let description: String
  }

  /// Parses edited settings.
  ///
  /// - Throws: If they are invalid, or change what a running cluster cannot.
  func edited(to text: String, source: String, warn: (String) -> Void = { _ in }) throws
    -> ClusterSettings
  {
    let edited = try ClusterSettings.parse(settings: text, path: source, warn: warn)
    let (etcd, original) = (edited.settings.etcd, settings.etcd)
    if etcd.isEnabled != original.isEnabled || etcd.isEnabled && etcd.prefix != original.prefix {
      throw InvalidEdit(description: "\(source): only a restore can change the store or its prefix")
    }
    guard (edited.podRanges, edited.serviceRanges) == (podRanges, serviceRanges) else {
      throw InvalidEdit(description: "\(source): podRange and serviceRange cannot change")
    }
    if let error = edited.settings.controllerError ?? edited.settings.backups.s3Error {
      throw InvalidEdit(description: "\(source): \(error)")
    }
    for line in edited.settings.network.warnings where !settings.network.warnings.contains(line) {
      warn(line)
    }
    return edited
  }
}
