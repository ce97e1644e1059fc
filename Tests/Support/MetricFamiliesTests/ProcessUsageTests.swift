import Testing

@testable import MetricFamilies

@Suite struct ProcessUsageTests {
  /// The program's name may hold blanks and brackets.
  @Test func fieldsAreCountedBehindTheName() {
    let fields = (4...24).map { "\($0)" }.joined(separator: " ")
    let usage = ProcessUsage(
      stat: "7 (a b) c) S \(fields)", machineStat: "cpu 1\nbtime 1000\n", ticksPerSecond: 10,
      pageBytes: 4096)
    #expect(usage.cpuSeconds == 2.9 && usage.startSeconds == 1002.2 && usage.threads == 20)
    #expect(usage.virtualBytes == 23 && usage.residentBytes == 24 * 4096)
  }
}
