import Foundation
import KubernetesCore
import Testing

@testable import ContainerRuntime
@testable import PodNetwork

/// Files under `node/` that are missing, empty or corrupt.
@Suite struct NodeFileTests {
  private static let faults: [String?] = [nil, "", "\u{1}garbage"]

  private func withDirectory(_ body: (String) throws -> Void) throws {
    let path = NSTemporaryDirectory() + "node-\(UUID().uuidString)"
    try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(atPath: path) }
    try body(path)
  }

  private func replace(_ path: String, by contents: String?) throws {
    unlink(path)
    if let contents { try contents.write(toFile: path, atomically: false, encoding: .utf8) }
  }

  private func text(_ path: String) -> String? {
    try? String(contentsOfFile: path, encoding: .utf8)
  }

  @Test(arguments: ["containerd.toml", "cni/10-taffrail.conflist"], faults)
  func configurationIsRewritten(file: String, fault: String?) throws {
    try withDirectory { directory in
      let runtime = NodeRuntime(
        cluster: "c", node: "n", directory: directory)
      let network = CNIConfiguration(
        name: "n", ipamDirectory: directory,
        podRanges: try #require(IPRanges(parsing: "10.1.1.0/24")),
        mtu: 1_450)
      try runtime.prepare()
      try network.write(to: runtime.cniDirectory)
      let intact = try #require(text("\(directory)/\(file)"))
      try replace("\(directory)/\(file)", by: fault)
      try runtime.prepare()
      try network.write(to: runtime.cniDirectory)
      #expect(text("\(directory)/\(file)") == intact)
    }
  }

  @Test(arguments: faults)
  func addressRecordsAreRebuilt(fault: String?) throws {
    try withDirectory { directory in
      let records = AddressRecords(ipamDirectory: directory, network: "n")
      let (used, stale) = ("\(directory)/n/10.1.1.2", "\(directory)/n/10.1.1.3")
      func repair(after seconds: Double) throws {
        try records.repair(
          addresses: ["a": ["10.1.1.2", "fd00::2"], "host": [""]], sandboxes: ["a", "host"],
          now: Date() + seconds)
      }
      try repair(after: 0)
      try replace(used, by: fault)
      try replace(stale, by: "starting\r\neth0")
      try repair(after: 0)
      #expect(text(used) == "a\r\neth0" && text(stale) != nil)
      #expect(text("\(directory)/n/fd00::2") == "a\r\neth0")
      try repair(after: 3_600)
      #expect(text(used) == "a\r\neth0" && text(stale) == nil)
    }
  }

  @Test(arguments: [4_096, 16_384, 65_536], [0, 1])
  func aDatabaseIsMeasuredInItsOwnPages(pageBytes: Int, validPage: Int) throws {
    let words: [UInt64] = [0x2_ED0C_DAED, UInt64(pageBytes), 3, 0, 2, 4, 1]
    let meta = words.withUnsafeBytes { Array($0) }
    let checksum = meta.reduce(UInt64(0xCBF2_9CE4_8422_2325)) {
      ($0 ^ UInt64($1)) &* 0x100_0000_01B3
    }
    var file = Data(count: 4 * pageBytes)
    let start = validPage * pageBytes + 16
    file[start..<start + 64] = (words + [checksum]).withUnsafeBytes { Data($0) }
    try withDirectory { home in
      let runtime = NodeRuntime.host(node: "n", home: home)
      let bolt = "\(runtime.containerdRoot)/io.containerd.metadata.v1.bolt"
      try FileManager.default.createDirectory(atPath: bolt, withIntermediateDirectories: true)
      try file.write(to: URL(fileURLWithPath: "\(bolt)/meta.db"))
      #expect(runtime.lostDatabase == nil)
      try file.prefix(3 * pageBytes).write(to: URL(fileURLWithPath: "\(bolt)/meta.db"))
      #expect(runtime.lostDatabase == "\(bolt)/meta.db")
    }
  }

  @Test(arguments: faults, [false, true])
  func aLostDatabaseIsDetected(fault: String?, hasLayers: Bool) throws {
    try withDirectory { home in
      let runtime = NodeRuntime.host(node: "n", home: home)
      let bolt = "\(runtime.containerdRoot)/io.containerd.metadata.v1.bolt"
      let layers = "\(runtime.containerdRoot)/io.containerd.snapshotter.v1.overlayfs/snapshots"
      for path in [bolt, hasLayers ? "\(layers)/1" : layers] {
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
      }
      try replace("\(bolt)/meta.db", by: fault)
      let isLost = hasLayers || fault?.isEmpty == false
      #expect(runtime.lostDatabase == (isLost ? "\(bolt)/meta.db" : nil))
    }
  }
}
