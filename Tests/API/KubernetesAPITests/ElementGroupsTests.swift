import JSONDocument
import Testing

@testable import KubernetesSchema

@Suite struct ElementGroupsTests {
  /// Few elements are compared, and many are hashed: both come to the same.
  @Test(arguments: [0, 1, 5, 12, 13, 14, 60])
  func itemsStandUnderTheirElements(count: Int) {
    var groups = ElementGroups()
    for round in 0..<3 {
      for number in 0..<count where number % (round + 1) == 0 {
        groups.add(.int(Int64(round)), as: .value(.int(Int64(number))))
      }
    }
    #expect(groups.order == (0..<count).map { .value(.int(Int64($0))) })
    for number in 0..<count {
      let expected = (0..<3).filter { number % ($0 + 1) == 0 }.map { JSONValue.int(Int64($0)) }
      #expect(groups[.value(.int(Int64(number)))] == expected)
    }
    #expect(groups[.value("other")].isEmpty)
  }
}
