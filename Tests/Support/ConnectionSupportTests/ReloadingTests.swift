import ConnectionSupport
import Foundation
import Testing

@Suite final class ReloadingTests {
  private struct Mismatch: Error {}

  private let directory: String = NSTemporaryDirectory() + "reloading-\(UUID().uuidString)"

  init() throws {
    try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
  }

  deinit { try? FileManager.default.removeItem(atPath: directory) }

  private func write(_ text: String, to name: String, atomically: Bool = true) throws {
    try text.write(toFile: "\(directory)/\(name)", atomically: atomically, encoding: .utf8)
  }

  /// Follows two files that must agree, as a certificate and its key must.
  private func pair() throws -> Reloading<String> {
    let paths = ["\(directory)/a", "\(directory)/b"]
    return try Reloading(paths: paths) {
      let texts = try paths.map { try String(contentsOfFile: $0, encoding: .utf8) }
      guard texts[0] == texts[1] else { throw Mismatch() }
      return texts[0]
    }
  }

  @Test(arguments: [true, false])
  func keepsThePreviousValueUntilAllFilesAgree(atomically: Bool) throws {
    for name in ["a", "b"] { try write("1", to: name) }
    let value = try pair()
    try write("22", to: "a", atomically: atomically)
    #expect(value.current == "1")
    try write("22", to: "b", atomically: atomically)
    #expect(value.current == "22")
    try FileManager.default.removeItem(atPath: "\(directory)/a")
    #expect(value.current == "22")
  }

  @Test func firstLoadReportsItsError() throws {
    try write("1", to: "a")
    try write("2", to: "b")
    #expect(throws: Mismatch.self) { try self.pair() }
  }

  @Test func loadsOnlyAfterAChangeAndNeverFromAPipe() throws {
    try write("1", to: "a")
    let loads = Reloading(initial: 0, paths: ["\(directory)/a"]) { $0 + 1 }
    for _ in 0..<2 { #expect(loads.current == 1) }
    try write("22", to: "a")
    for _ in 0..<2 { #expect(loads.current == 2) }
    try #require(mkfifo("\(directory)/pipe", 0o600) == 0)
    #expect(Reloading(initial: 0, paths: ["\(directory)/pipe"]) { $0 + 1 }.current == 0)
  }

  @Test(arguments: [(9, false), (10, true), (20, true), (21, false)] as [(Int64, Bool)])
  func validityIncludesBothEnds(seconds: Int64, isValid: Bool) {
    #expect(CertificateValidity(notBefore: 10, notAfter: 20).contains(seconds) == isValid)
  }
}
