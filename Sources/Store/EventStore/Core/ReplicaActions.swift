import Keyspace
import Raft

/// What the shell does after inputs were put into a `ReplicaCore`.
///
/// `messages` may leave at once. `persist` goes to the log in one append and one sync; only then
/// may its `messages` leave, and the shell calls `persisted` and `synced`. `applied` is in log order; it is
/// published to readers and watchers before `completions` and `barriers` are answered.
public struct ReplicaActions: Sendable {
  /// What must be on disk together.
  public struct Persist: Sendable, Hashable {
    /// Changed term, vote or commit; a changed commit alone needs no sync.
    public var hardState: HardState?
    public var entries: [LogEntry]
    /// Leave only once all this is durable.
    public var messages: [OutgoingMessage]

    /// False if it has only messages, which wait for earlier batches.
    public var needsSync: Bool { hardState != nil || !entries.isEmpty }

    public init(hardState: HardState?, entries: [LogEntry], messages: [OutgoingMessage]) {
      self.hardState = hardState
      self.entries = entries
      self.messages = messages
    }
  }

  /// The answer to a local proposal.
  public struct Completion: Sendable, Hashable {
    public var id: UInt64
    public var result: Result<TransactionResult, StoreError>
  }

  /// The answer to a local read barrier.
  public struct BarrierCompletion: Sendable, Hashable {
    public var id: UInt64
    public var result: Result<Revision, StoreError>
  }

  /// The answer to a local change of the members.
  public struct MembershipCompletion: Sendable, Hashable {
    public var id: UInt64
    public var result: Result<Membership, StoreError>
  }

  public var messages: [OutgoingMessage] = []
  public var persist: Persist?
  public var applied: [AppliedEntry] = []
  /// Those of `applied`, which whoever only wants these need not go through.
  public var events: [Event] = []
  /// No state before it is to be read any more, as one of the events orders.
  public var floor: Revision?
  public var completions: [Completion] = []
  public var barriers: [BarrierCompletion] = []
  /// Followers to which the state must be streamed.
  public var snapshotsNeeded: [ReplicaID] = []
  /// Entries to read from the log for followers, after what was to be persisted before; the answer
  /// goes to `ReplicaCore.entriesRead`.
  public var entriesNeeded: [EntriesRequest] = []
  public var changes: [MembershipCompletion] = []
  /// The newest membership in the log, where it is another one than before: whom to connect to.
  public var membership: Membership?

  /// This replica's state is not that of the others, and must not be served any longer.
  public var divergence: String?

  public init() {}

  public var isEmpty: Bool {
    messages.isEmpty && persist == nil && applied.isEmpty && completions.isEmpty
      && barriers.isEmpty && snapshotsNeeded.isEmpty && entriesNeeded.isEmpty && changes.isEmpty
      && membership == nil && divergence == nil
  }
}
