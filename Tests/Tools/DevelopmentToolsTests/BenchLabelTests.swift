import JSONDocument
import Testing

@testable import DevelopmentTools

struct BenchLabelTests {
  @Test func theTableIsRewordedWhileJSONAndComparisonsKeepTheName() throws {
    let name = "create pods unlike each other, 32 clients"
    var report = BenchReport()
    report.add("one server", name, 500, "requests/s")
    #expect(report.json.arrayValue?.first?["name"]?.stringValue == name)
    let earlier = try #require(BenchReport(json: report.json))
    #expect(
      report.table(comparedWith: earlier).rows == [
        ["one server", "create distinct pods, 32 clients", "500", "requests/s", "500", "1.00x"]
      ])
  }
}
