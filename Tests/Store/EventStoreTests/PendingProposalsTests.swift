import Keyspace
import Raft
import Testing

@testable import EventStore

@Suite struct PendingProposalsTests {
  private static func proposal(_ id: UInt64) -> PendingProposals.Proposal {
    let transaction = put("a", "1", requestID: id)
    return .init(
      id: id, requestID: id, transaction: transaction,
      payload: TransactionCodec.encode(transaction), deadline: 1)
  }

  /// Nobody leads, so nothing is sent; and there is always one that waits.
  @Test func whatWasAnsweredTakesNoMemory() {
    var proposals = PendingProposals()
    proposals.insert(Self.proposal(1))
    for id in UInt64(2)...10_000 {
      proposals.insert(Self.proposal(id))
      #expect(proposals.remove(requestID: id - 1)?.all.count == 1)
    }
    #expect(proposals.count == 1)
    #expect(proposals.listedCount < 200)
    #expect(proposals.takeUnsent(now: 0).map(\.proposal.id) == [10_000])
  }

  /// While the database lags, what it would have to write is left for later; answers and heartbeats
  /// are not.
  @Test func messagesWithEntriesAreKnown() {
    func message(_ body: Message.Body) -> PeerMessage {
      .raft(Message(from: 1, to: 2, term: 1, body: body))
    }
    #expect(CoreRunner.bringsEntries(.propose([[1]])))
    #expect(!CoreRunner.bringsEntries(message(.heartbeat(commit: 0, readContext: 0))))
    #expect(!CoreRunner.bringsEntries(.refuse(requestIDs: [1], reason: .noSpace)))
  }
}
