import Foundation
import KubernetesCore
import YAMLDocument

/// A validated KubeletConfiguration file (`kubelet.config.k8s.io/v1beta1`).
///
/// A nil property is one that the file leaves to flags and defaults.
public struct KubeletConfigurationFile: Sendable {
  /// The file's absolute path.
  public let path: String
  /// One message for each ignored setting. Each begins with the file's path.
  public private(set) var warnings: [String] = []

  package var maximumPods: Int?
  package var resolverPath: String?
  package var kubeReserved: ResourceReservation?
  package var systemReserved: ResourceReservation?
  package var taints: [CoreV1.Taint]?
  package var allowedUnsafeSysctls: [String] = []
  package var staticPodPath: String?
  package var providerID: String?
  package var logRotation: LogRotationPolicy = LogRotationPolicy()
  package var imageCollection: ImageCollectionPolicy = ImageCollectionPolicy()
  package var eviction: EvictionPolicy = EvictionPolicy()
  /// The entries of `evictionHard`, including those that turn a signal off.
  package var evictionHard: [EvictionSignal: EvictionThresholds.Threshold]?
  package var mergesDefaultThresholds: Bool = false
  package var shutdownPeriod: Duration?
  package var criticalShutdownPeriod: Duration = .zero
  package var shutdownStages: [ShutdownPolicy.Stage] = []

  /// Reads and validates a file.
  ///
  /// - Throws: `KubeletSettingError`, which names the file and the invalid field.
  public init(path: String) throws { try self.init(path: path, contents: nil) }

  /// - Parameter contents: Validated in place of the file's.
  package init(path: String, contents: Data?) throws {
    self.path = URL(fileURLWithPath: path).standardized.path
    do {
      let document = try DocumentFile.document(
        contents ?? DocumentFile.bytes(at: path), apiVersion: "kubelet.config.k8s.io/v1beta1",
        kind: "KubeletConfiguration")
      for warning in document.warnings { warn(warning.description) }
      let root = ConfigurationField(name: "", value: document.value)
      for key in try root.keys() where key != "apiVersion" && key != "kind" {
        if let read = Self.fields[key] {
          try read(&self, root[key])
        } else {
          warn(
            "\(key) is not supported and is ignored"
              + (Self.alternatives[key].map { "; \($0)" } ?? ""))
        }
      }
      if let conflict { throw KubeletSettingError(conflict) }
    } catch {
      throw KubeletSettingError("\(self.path): \(error)")
    }
  }

  package static var supportedFields: Set<String> { Set(fields.keys) }

  mutating func warn(_ message: String) { warnings.append("\(path): \(message)") }

  /// The hard thresholds. Defaults that are merged in keep their caps.
  package var evictionThresholds: EvictionThresholds? {
    evictionHard.map { entries in
      let defaults = mergesDefaultThresholds ? EvictionThresholds.standard.thresholds : [:]
      return EvictionThresholds(thresholds: defaults.merging(entries) { $1 }.filter { !$1.isOff })
    }
  }

  package var shutdown: ShutdownPolicy {
    guard shutdownStages.isEmpty else {
      return ShutdownPolicy(stages: shutdownStages, failsPods: true)
    }
    guard let shutdownPeriod else { return .standard }
    return ShutdownPolicy(
      totalSeconds: shutdownPeriod.components.seconds,
      criticalSeconds: criticalShutdownPeriod.components.seconds, failsPods: true)
  }

  /// The first broken rule that spans several fields.
  private var conflict: String? {
    let images = imageCollection
    if images.lowPercent >= images.highPercent {
      return "imageGCLowThresholdPercent (\(images.lowPercent)) must be less than "
        + "imageGCHighThresholdPercent (\(images.highPercent))"
    }
    if images.maximumAge > .zero, images.maximumAge <= images.minimumAge {
      return "imageMaximumGCAge must be 0s or greater than imageMinimumGCAge"
    }
    for signal in EvictionSignal.configurable
    where eviction.soft.thresholds[signal] != nil && eviction.softGracePeriods[signal] == nil {
      return
        "evictionSoft.\(signal.rawValue) has no grace period; add it to evictionSoftGracePeriod"
    }
    if criticalShutdownPeriod > shutdownPeriod ?? .zero {
      return
        "shutdownGracePeriodCriticalPods is part of shutdownGracePeriod; set that at least as high"
    }
    if !shutdownStages.isEmpty, shutdownPeriod ?? .zero > .zero {
      return "set either shutdownGracePeriod or shutdownGracePeriodByPodPriority, not both"
    }
    if shutdown.totalSeconds > ShutdownPolicy.maximumSeconds {
      let field =
        shutdownStages.isEmpty ? "shutdownGracePeriod" : "shutdownGracePeriodByPodPriority"
      return
        "\(field) totals \(shutdown.totalSeconds)s; use at most \(ShutdownPolicy.maximumSeconds)s"
    }
    return nil
  }
}
