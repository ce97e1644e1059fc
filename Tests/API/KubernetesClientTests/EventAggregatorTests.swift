import Testing

@testable import KubernetesClient

@Suite struct EventAggregatorTests {
  func event(_ message: String, version: String = "1") -> RecordedEvent {
    RecordedEvent(
      about: ObjectReference(
        apiVersion: "v1", kind: "Pod", namespace: "n", name: "p", uid: "u",
        resourceVersion: version),
      kind: .warning, reason: "Failed", message: message)
  }

  @Test func repetitionsAreCounted() throws {
    var aggregator = EventAggregator()
    func next(_ message: String, version: String = "1", _ nanoseconds: UInt64) -> String? {
      aggregator.next(event(message, version: version), nanoseconds: nanoseconds)
        .map { "\($0.name) \($0.count)" }
    }
    #expect(next("a", 255) == "p.ff 1")
    #expect(next("b", 256) == "p.100 1")
    #expect(next("a", version: "2", 257) == "p.ff 2")
    let third = aggregator.next(event("a"), nanoseconds: 258)
    let last = try #require(third)
    #expect(last.count == 3)
    aggregator.forget(last)
    #expect(next("a", 259) == "p.103 1")
  }

  /// Nine messages for one reason stand alone; what comes then within ten minutes is one event.
  @Test func manyThatAreAlikeAreDrawnTogether() throws {
    var aggregator = EventAggregator()
    let writes = (1...11).compactMap {
      aggregator.next(event("\($0)"), nanoseconds: UInt64($0))
    }
    try #require(writes.count == 11)
    #expect(writes.prefix(9).allSatisfy { !$0.isCombined && $0.count == 1 })
    #expect(writes[9].message == "(combined from similar events): 10" && writes[9].count == 1)
    #expect(writes[10].name == writes[9].name && writes[10].count == 2)
    let later = aggregator.next(event("12"), nanoseconds: 700_000_000_000)
    #expect(later?.isCombined == false)
  }

  @Test func whoHasTooManyIsHeldBack() {
    var aggregator = EventAggregator()
    let first = (0..<40).filter {
      aggregator.next(event("a"), nanoseconds: UInt64($0)) != nil
    }
    #expect(first.count == 25)
    #expect(aggregator.next(event("a"), nanoseconds: 301_000_000_000)?.count == 41)
    #expect(aggregator.next(event("a"), nanoseconds: 302_000_000_000) == nil)
    var other = event("b")
    other.kind = other.kind == .normal ? .warning : .normal
    #expect(aggregator.next(other, nanoseconds: 302_000_000_000) != nil, "each type has a budget")
  }

  @Test func onlyRecentOnesAreRemembered() {
    var aggregator = EventAggregator()
    func next(_ name: Int, _ nanoseconds: UInt64) -> Int64? {
      var event = event("a")
      event.about.name = "\(name)"
      return aggregator.next(event, nanoseconds: nanoseconds)?.count
    }
    for number in 0...EventAggregator.maximumRemembered { _ = next(number, 1) }
    #expect(next(0, 9) == 1)
    #expect(next(EventAggregator.maximumRemembered, 9) == 2)
  }

  @Test func aSeriesIsWrittenFromTimeToTime() {
    var series = EventSeries()
    let times: [UInt64] = [1, 2, 3, 4, 400_000_000_000, 400_000_000_001]
    let counts = times.map { series.next(event("\($0)"), nanoseconds: $0)?.count }
    #expect(counts == [1, 2, nil, nil, 5, nil])
  }

  @Test func timesAreWrittenAsTheAPIDoes() {
    let time = WallClock(seconds: 1_767_323_045, nanoseconds: 6_789)
    #expect(time.time == "2026-01-02T03:04:05Z")
    #expect(time.microTime == "2026-01-02T03:04:05.000006Z")
  }
}
