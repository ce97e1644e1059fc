import EventLog
import Keyspace
import Raft

/// What the core's thread is told.
enum CoreInput: Sendable {
  typealias Commit = UnsafeContinuation<Result<TransactionResult, StoreError>, Never>
  typealias Barrier = UnsafeContinuation<Result<Revision, StoreError>, Never>

  typealias Change = UnsafeContinuation<Result<Membership, StoreError>, Never>

  case commit(Transaction, Commit)
  /// Transactions whose results nobody awaits, in order.
  case propose([Transaction])
  case barrier(Barrier)
  case received([PeerMessage], from: ReplicaID)
  case connectionLost(ReplicaID)
  /// Part of a large message or of a snapshot has arrived.
  case bytesArrived(from: ReplicaID)
  /// One sync covered some batches of the core; `ends` has the last entry of each that had any.
  case synced(batches: Int, ends: [LogPosition], milliseconds: Int)
  /// Log segments up to `index` are not needed by the checkpoint any more.
  case checkpointed(LogIndex)
  case diskIsFull(Bool)
  /// A watch has just begun and waits for its events.
  case watchesBegan
  case figures(UnsafeContinuation<(ReplicaStatus, ReplicaFigures)?, Never>)
  case status(UnsafeContinuation<ReplicaStatus?, Never>)
  case changeMembership(MembershipChange, Change)
  case transferLeadership(ReplicaID?)
  case snapshotSent(to: ReplicaID, index: LogIndex, succeeded: Bool)
  /// The log was read for a follower.
  case entriesRead(EntriesRequest, EntriesRead?)
  /// A streamed state lies verified in a file and waits to be installed.
  case snapshotArrived(ArrivedSnapshot)
  /// There was no space for the state that a peer sends.
  case stateLacksRoom
  /// The replica can't go on.
  case failed(String)
  /// For tests: does something to the core.
  case run(@Sendable (inout ReplicaCore) -> Void)
  case stop
}
