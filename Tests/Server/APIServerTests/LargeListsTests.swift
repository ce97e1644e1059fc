import HTTPServing
import JSONDocument
import KubernetesCore
import Testing

@testable import APIServer

@Suite struct LargeListsTests {
  private static let half: PeerObject = PeerObject(
    [
      "metadata": [
        "name": .string(String(repeating: "a", count: RequestLimiter.largeListBytes / 2))
      ]
    ],
    revision: 1)

  private let lists: RequestLimiter = RequestLimiter(
    reading: .init(places: 1), mutating: .init(places: 1))

  private func admit(_ user: String, halves: Int = 2) async throws -> RequestLimiter.Seat? {
    try await lists.admit(Array(repeating: Self.half, count: halves), for: user)
  }

  @Test func furtherLargeListsAreRejectedUntilOneEnds() async throws {
    var seats: [RequestLimiter.Seat?] = []
    for number in 0..<RequestLimiter.maximumLargeLists {
      seats.append(try await admit("node-\(number)"))
    }
    let rejection = await #expect(throws: APIStatus.self) { try await admit("late") }
    #expect(rejection?.code == 429)
    #expect(try await admit("late", halves: 1) == nil)
    seats.removeLast()
    #expect(try await admit("late") != nil)
    withExtendedLifetime(seats) {}
  }

  @Test func oneUserCannotTakeAllSeats() async throws {
    let seats = [try await admit("a"), try await admit("a")]
    await #expect(throws: APIStatus.self) { try await admit("a") }
    #expect(try await admit("b") != nil)
    withExtendedLifetime(seats) {}
  }
}
