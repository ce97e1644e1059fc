import KubernetesCore

/// An invalid kubelet setting.
public struct KubeletSettingError: Error, Sendable, CustomStringConvertible {
  /// The cause, and what to write instead.
  public let description: String

  package init(_ description: String) { self.description = description }
}

/// Resources kept free for processes outside pods, as in `cpu=100m,memory=256Mi`.
public struct ResourceReservation: Sendable, Hashable {
  package static let resources: [String] = ["cpu", "memory", "ephemeral-storage"]

  package private(set) var amounts: [String: Quantity] = [:]

  /// Parses a comma-separated list; an empty one reserves nothing.
  public init(parsing text: String) throws(KubeletSettingError) {
    for entry in text.split(separator: ",") {
      let parts = entry.filter { $0 != " " }.split(separator: "=", omittingEmptySubsequences: false)
      guard parts.count == 2, let amount = Quantity(parsing: String(parts[1])), !amount.isNegative
      else {
        throw KubeletSettingError("'\(entry)' is not of the form RESOURCE=QUANTITY, as in cpu=100m")
      }
      guard Self.resources.contains(String(parts[0])) else {
        throw KubeletSettingError(
          "cannot reserve '\(parts[0])'; use one of \(Self.resources.joined(separator: ", "))")
      }
      amounts[String(parts[0])] = amount
    }
  }

  /// Creates an empty reservation.
  public init() {}

  package init(amounts: [String: Quantity]) { self.amounts = amounts }

  /// Returns the default `kubeReserved` of a host.
  package static func standard(isServer: Bool) throws(KubeletSettingError) -> Self {
    try Self(parsing: isServer ? "cpu=250m,memory=768Mi" : "cpu=100m,memory=256Mi")
  }

  /// Returns the `status.allocatable` of a node with this total reservation; never negative.
  package func allocatable(
    of capacity: [String: Quantity], thresholds: EvictionThresholds, hugePageBytes: Int64
  ) -> [String: Quantity] {
    func unreserved(_ name: String) -> Quantity {
      max((capacity[name] ?? .zero) - (amounts[name] ?? .zero), .zero)
    }
    var resources = capacity
    resources["cpu"] = unreserved("cpu")
    for (name, signal) in [("memory", EvictionSignal.memory), ("ephemeral-storage", .nodeFS)] {
      let threshold = thresholds.amount(signal, capacity: capacity[name]?.value ?? 0)
      let hugePages = signal == .memory ? hugePageBytes : 0
      let bytes = max(max(unreserved(name).value - threshold, 0) - hugePages, 0)
      resources[name] = Quantity(bytes - bytes % 1024, format: .binary)
    }
    return resources
  }
}
