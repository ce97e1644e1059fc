import ChildProcesses
import Foundation
import TestSupport
import Testing

@testable import ServiceProxy

@Suite struct ConnectionSettingsTests {
  private let directory: TemporaryDirectory

  init() throws { directory = try TemporaryDirectory() }

  private func path(_ name: String) -> String { "\(directory.path)/nf_conntrack_\(name)" }

  private var sizes: [String] { ["max", "buckets"].map { KernelFile.text(path($0)) } }

  private func settings(cores: Int, size: Int) throws -> ConnectionSettings {
    for (name, value) in [
      ("max", size), ("buckets", size / 8), ("tcp_be_liberal", 1), ("tcp_timeout_close_wait", 60),
      ("tcp_timeout_established", 86_400),
    ] {
      try "\(value)\n".write(toFile: path(name), atomically: false, encoding: .utf8)
    }
    return ConnectionSettings(
      recordPath: "\(directory.path)/record", directory: directory.path, cores: cores)
  }

  @Test(arguments: [
    (1, 65_536, 131_072, 32_768), (8, 65_536, 262_144, 65_536), (64, 65_536, 1_048_576, 262_144),
    (2, 200_000, 200_000, 32_768), (2, 4_000_000, 4_000_000, 500_000),
  ])
  func onlyRaisesTheSize(cores: Int, before: Int, entries: Int, buckets: Int) throws {
    #expect(try settings(cores: cores, size: before).apply().isEmpty)
    #expect(sizes == ["\(entries)\n", "\(buckets)\n"])
  }

  @Test func leavesTheSizeAloneOutsideTheInitialNamespace() throws {
    let settings = try settings(cores: 8, size: 800)
    chmod(path("buckets"), 0o444)
    #expect(settings.apply().isEmpty)
    #expect(sizes == ["800\n", "100\n"])
    #expect(KernelFile.text(path("tcp_timeout_close_wait")) == "3600\n")
  }

  @Test func recordsTheFirstValueOfEachChangedSetting() throws {
    let record = "\(directory.path)/record"
    try "other:1\n".write(toFile: record, atomically: false, encoding: .utf8)
    for size in [800, 1_600] { #expect(try settings(cores: 1, size: size).apply().isEmpty) }
    #expect(
      KernelFile.text(record)
        == "other:1\n\(path("tcp_timeout_close_wait")):60\n\(path("max")):800\n\(path("buckets")):100\n"
    )
  }

  @Test func changesNothingThatItCannotRecord() throws {
    var settings = try settings(cores: 1, size: 800)
    settings.recordPath = "\(directory.path)/missing/record"
    #expect(settings.apply().count == 3)
    #expect(sizes == ["800\n", "100\n"])
  }
}
