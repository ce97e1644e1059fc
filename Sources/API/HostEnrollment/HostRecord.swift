import ClusterConfiguration
import Foundation
import JSONDocument

/// A host's claim on its name and address, stored as the Secret `kube-system/taffrail-host-NAME`.
public struct HostRecord: Sendable, Hashable, Codable {
  public enum Phase: String, Sendable, Codable {
    /// The join was admitted, and the host has not confirmed that it stored the response.
    case reserved
    /// The host is configured and has not started yet.
    case configured
    /// The host's server became a member or, on a worker, its Node registered.
    case started
  }

  public static let secretType: String = "taffrail.io/host"
  /// How long an unconfirmed join keeps its name and address.
  public static let reservationSeconds: TimeInterval = 120

  public var host: HostConfiguration
  /// The SHA-256 hash of the host's secret.
  public var secretHash: String
  public var phase: Phase
  public var joined: Date
  /// True once the node's certificates carry `enrollment`. Until then, one without any is accepted.
  public var isCertified: Bool?
  /// True if another host has moved to one of its addresses, until this one repeats its join.
  public var isDisplaced: Bool?

  /// The cluster addresses that no other host may have.
  public var heldAddresses: [String] { isDisplaced == true ? [] : host.addresses.cluster }

  public var enrollment: EnrollmentID { EnrollmentID(secretHash: secretHash) }

  public init(host: HostConfiguration, secret: String, phase: Phase, joined: Date) {
    self.host = host
    secretHash = Secrets.hash(secret.utf8)
    self.phase = phase
    self.joined = joined
  }

  /// Returns nil unless `object` is a valid host Secret.
  public init?(object: JSONValue) {
    guard object["type"]?.stringValue == Self.secretType, let text = object.secretText("host"),
      let record = try? Wire.decode(Self.self, from: Array(text.utf8)),
      object.at("metadata", "name")?.stringValue == Self.objectName(host: record.host.name)
    else { return nil }
    self = record
  }

  public static func objectName(host: String) -> String { "taffrail-host-\(host)" }

  public func object() throws -> JSONValue {
    .secret(
      name: Self.objectName(host: host.name), type: Self.secretType,
      data: ["host": String(decoding: try Wire.encode(self), as: UTF8.self)])
  }

  public func isOwned(bySecret secret: String) -> Bool { secretHash == Secrets.hash(secret.utf8) }
}
