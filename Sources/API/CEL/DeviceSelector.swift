import JSONDocument
import KubernetesCore

/// A condition on devices, as classes and requests have them (KEP-4381), compiled.
public struct DeviceSelector: Sendable {
  public struct Failure: Error, Sendable, Hashable { public var message: String }

  /// A device as selectors see it, made once for many of them.
  public struct Device: Sendable {
    fileprivate let value: CELValue

    /// - Parameter device: an entry of a ResourceSlice's `spec.devices`.
    public init(_ device: JSONValue, driver: String) {
      var attributes: [String: [String: CELValue]] = [:]
      for (name, attribute) in device["attributes"]?.objectValue ?? [:] {
        Self.add(Self.value(attribute), name, driver, to: &attributes)
      }
      var capacity: [String: [String: CELValue]] = [:]
      for (name, amount) in device["capacity"]?.objectValue ?? [:] {
        let text = amount["value"].map { $0.stringValue ?? $0.text } ?? ""
        Self.add(Quantity(parsing: text).map { .quantity($0) }, name, driver, to: &capacity)
      }
      value = Self.map([
        "driver": .string(driver), "attributes": Self.map(attributes.mapValues(Self.map)),
        "capacity": Self.map(capacity.mapValues(Self.map)),
        "allowMultipleAllocations": .bool(device["allowMultipleAllocations"]?.boolValue ?? false),
      ])
    }

    /// Names without a domain are in the driver's own.
    private static func add(
      _ value: CELValue?, _ name: String, _ driver: String,
      to domains: inout [String: [String: CELValue]]
    ) {
      guard let value else { return }
      let parts = name.split(separator: "/", maxSplits: 1).map(String.init)
      domains[parts.count == 2 ? parts[0] : driver, default: [:]][parts.last ?? ""] = value
    }

    private static func map(_ members: [String: CELValue]) -> CELValue {
      .map(Dictionary(uniqueKeysWithValues: members.map { (.string(ExactString($0)), $1) }))
    }

    private static func value(_ attribute: JSONValue) -> CELValue? {
      if let text = attribute["version"]?.stringValue {
        return SemanticVersion(parsing: text).map { .semver($0) }
      }
      if let versions = attribute["versions"]?.arrayValue {
        return .list(
          versions.compactMap {
            SemanticVersion(parsing: $0.stringValue ?? "").map { .semver($0) }
          })
      }
      for name in ["string", "int", "bool", "strings", "ints", "bools"] {
        if let value = attribute[name] { return CELValue(value, nil) }
      }
      return nil
    }
  }

  /// What a device has of a domain that it does not know is nothing, and no error.
  private static let domains: Set = ["attributes", "capacity"]

  private let expression: CELExpression

  /// Nil for text that can't be compiled; validation has refused it earlier.
  public init?(_ source: String) {
    guard case .type(_, let expression) = CELEnvironment.deviceSelector.compile(source) else {
      return nil
    }
    self.expression = expression
  }

  public func selects(_ device: Device) throws(Failure) -> Bool {
    var evaluator = CELEvaluator(
      variables: ["device": device.value], budget: CELEvaluator.callLimit,
      fullMembers: Self.domains)
    do throws(CELError) {
      guard case .bool(let isSelected) = try evaluator.evaluate(expression) else { return false }
      return isSelected
    } catch {
      throw Failure(message: error.message)
    }
  }
}
