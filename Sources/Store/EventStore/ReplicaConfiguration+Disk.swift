import EventLog

/// What a replica lets its files take of a small disk, as shares of `diskBytes`.
///
/// The log gives up only what the database has. So both, and what is on its way from one to the
/// other, must fit beside each other, and beside a second database: the copy of its own that a peer
/// needs, or the state that a peer sends. So three eighths of the disk are the most that it may have.
/// From some gigabytes on none of the shares is less than what a replica would take anyway.
extension ReplicaConfiguration {
  /// Replicas at one address are on one machine, and so most often on one disk.
  mutating func share(diskOf total: UInt64) {
    let neighbours = peers.count { $0.host == listenHost }
    diskBytes = Int(clamping: total) / (neighbours + 1)
  }

  /// Bytes of the log kept on disk beyond what the checkpoint needs.
  var keptLogBytes: Int { min(logTailBytes, diskBytes / 16) }

  /// Some segments to a log's tail, so that it shrinks in small steps.
  var segmentBytes: Int {
    min(max(1 << 20, min(64 << 20, logTailBytes / 4)), diskBytes / 64)
  }

  /// Written ahead in the newest segment: small enough that writing it holds nobody up.
  var logAheadBytes: Int { min(2 << 20, segmentBytes / 8) }

  /// Of proposals that wait for an answer, and so of what one append to the log may bring; a single
  /// object always passes.
  var pendingBytes: Int { min(128 << 20, max(4 << 20, diskBytes / 16)) }

  /// Of entries that the log has and the database lacks, from which on nothing more is taken.
  var waitingLogBytes: Int { min(ProjectionLoad.maximumLogBytes, diskBytes / 8) }

  /// Of entries written in one transaction of the database.
  var transactionLogBytes: Int { diskBytes / 64 }

  /// The same while there is hardly any space.
  var leastTransactionLogBytes: Int { min(1 << 20, diskBytes / 256) }

  /// Of entries after which the database is synced, so that the log may let go of them.
  var syncedLogBytes: Int { diskBytes / 32 }

  /// Set aside for when there is no space at all: with it the database can take what the oldest segment
  /// has, which then goes. One is longer than it should be by half at most.
  func reserveBytes(floorBytes: Int) -> Int {
    min(segmentBytes / 2 * 3 + 4 * leastTransactionLogBytes, floorBytes / 4 * 3)
  }

  /// Of SQLite's write-ahead log, after which it is worked into the database.
  var writeAheadLogBytes: Int { min(64 << 20, diskBytes / 32) }

  /// Bytes of the database beyond which nothing is added: its file never shrinks.
  var stateBytes: Int { diskBytes / 8 * 3 }

  /// Bytes of the database from which on the oldest history goes.
  var historyBytes: Int {
    min(retention.bytes == 0 ? .max : Int(clamping: retention.bytes), diskBytes / 4)
  }

  /// The same for the newest history, by which watches go on after they broke: it goes only where the
  /// objects come to need its space.
  var recentHistoryBytes: Int { max(historyBytes, stateBytes / 8 * 7) }

  /// How new that is: kube-apiserver has etcd forget what is five to ten minutes old.
  static let recentMilliseconds: UInt64 = HistoryAge.sparedMilliseconds
}
