import Foundation
import KubernetesCore

/// The files in which the CNI plugin `host-local` records allocations. Each is named after an
/// address and holds a sandbox ID and an interface name.
public struct AddressRecords: Sendable {
  /// A younger record may belong to a sandbox that the runtime does not list yet.
  private static let minimumStaleSeconds: Double = 300

  private let directory: String

  /// Creates a handle for the records of one CNI network.
  public init(ipamDirectory: String, network: String) {
    directory = "\(ipamDirectory)/\(network)"
  }

  /// Rewrites missing and corrupt records, and removes old ones that name no sandbox.
  ///
  /// - Parameters:
  ///   - addresses: The addresses of each running sandbox, by ID.
  ///   - sandboxes: The IDs of all sandboxes, running or not.
  ///   - now: The current time.
  public func repair(addresses: [String: [String]], sandboxes: Set<String>, now: Date = Date())
    throws
  {
    let files = FileManager.default
    let used = addresses.flatMap { id, addresses in addresses.map { (id, $0) } }
    for (id, address) in used where IPAddress(address) != nil {
      // Another sandbox has the address if this one was stopped after it was listed.
      guard !sandboxes.contains(owner(of: address)) else { continue }
      try files.createDirectory(atPath: directory, withIntermediateDirectories: true)
      try Data("\(id)\r\neth0".utf8).write(to: URL(fileURLWithPath: "\(directory)/\(address)"))
    }
    for address in (try? files.contentsOfDirectory(atPath: directory)) ?? []
    where IPAddress(address) != nil && !sandboxes.contains(owner(of: address)) {
      let path = "\(directory)/\(address)"
      let written = (try? files.attributesOfItem(atPath: path))?[.modificationDate] as? Date
      if now.timeIntervalSince(written ?? now) > Self.minimumStaleSeconds { unlink(path) }
    }
  }

  private func owner(of address: String) -> String {
    let bytes = FileManager.default.contents(atPath: "\(directory)/\(address)") ?? Data()
    return String(decoding: bytes.prefix { $0 > UInt8(ascii: " ") }, as: UTF8.self)
  }
}
