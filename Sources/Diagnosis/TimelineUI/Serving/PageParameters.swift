import Foundation
import KubernetesCore
import LogHistory

/// The validated query parameters of a request. An empty value counts as absent.
struct PageParameters: Sendable {
  /// JavaScript's largest exact integer. The bound also rules out overflow in sums.
  private static let largestNumber: UInt64 = (1 << 53) - 1

  private var values: [Substring: String] = [:]

  init(_ query: Substring) throws(PageError) {
    for pair in query.split(separator: "&") {
      let parts = pair.split(separator: "=", maxSplits: 1)
      guard parts.count == 2 else { continue }
      guard let value = parts[1].replacingOccurrences(of: "+", with: " ").removingPercentEncoding
      else { throw PageError(400, "a parameter is not percent-encoded UTF-8") }
      values[parts[0]] = value
    }
  }

  subscript(name: Substring) -> String? { values[name] }

  /// - Parameter fallback: The value of an absent parameter; nil makes it required.
  func number(
    _ name: Substring, in range: ClosedRange<UInt64> = 0...largestNumber, or fallback: UInt64? = nil
  ) throws -> UInt64 {
    if values[name] == nil, let fallback { return fallback }
    guard let number = values[name].flatMap({ UInt64($0) }), range.contains(number) else {
      throw PageError(
        400, "\(name) must be an integer from \(range.lowerBound) to \(range.upperBound)")
    }
    return number
  }

  /// The object that `key` names.
  func object() throws -> ObjectReference {
    let parts = (values["key"] ?? "").split(separator: "/", omittingEmptySubsequences: false)
      .map(String.init)
    guard parts.count == 3, !parts[0].isEmpty, !parts[2].isEmpty else {
      throw PageError(400, "an object is named RESOURCE/NAMESPACE/NAME, or RESOURCE//NAME")
    }
    return ObjectReference(
      resource: parts[0], namespace: parts[1].isEmpty ? nil : try Self.checked(namespace: parts[1]),
      name: parts[2])
  }

  /// The filter of `namespace`, `selector`, `user`, `external`, `leases` and `key`.
  func filter() throws -> LogFilter {
    var filter = LogFilter()
    filter.namespace = try values["namespace"].map(Self.checked)
    filter.user = values["user"]
    filter.isExternalOnly = values["external"] != nil
    filter.includesRoutine = !filter.isExternalOnly
    filter.includesLeaseRenewals = values["leases"] != nil
    if values["key"] != nil { filter.reference = try object() }
    if let selector = values["selector"] {
      do { filter.labels = try LabelSelector(parsing: selector) } catch {
        throw PageError(400, "invalid label selector: \(error.message)")
      }
    }
    return filter
  }

  /// A namespace becomes part of an API path, so it is limited to the characters of a DNS label.
  private static func checked(namespace: String) throws -> String {
    guard namespace.allSatisfy({ $0.isASCII && ($0.isLowercase || $0.isNumber || $0 == "-") })
    else {
      throw PageError(400, "a namespace consists of lowercase letters, digits and hyphens")
    }
    return namespace
  }
}
