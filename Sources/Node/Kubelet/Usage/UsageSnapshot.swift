import KubernetesCore

/// What a node and its containers have used up to a moment. Pure.
struct UsageSnapshot: Sendable, Equatable {
  struct Usage: Sendable, Equatable {
    var time: Timestamp
    /// Of one core, since the start.
    var cpuNanoseconds: UInt64
    /// Memory that can't be taken back without harm.
    var workingSetBytes: UInt64
    var memory = Memory()
  }

  /// Nil: not known.
  struct Memory: Sendable, Equatable {
    /// Up to the limit; nil also where there is none.
    var availableBytes: UInt64?
    var usageBytes: UInt64?
    var rssBytes: UInt64?
    var pageFaults: UInt64?
    var majorPageFaults: UInt64?
  }

  struct Container: Sendable, Equatable {
    var id: String
    var name: String
    var podUID: String
    var podName: String
    var podNamespace: String
    var startTime: Timestamp?
    var usage: Usage
    /// As the pod names it.
    var image = ""
    /// What the container has written beside its volumes.
    var written: FolderUsage?
  }

  struct Pod: Sendable, Equatable {
    var startTime: Timestamp?
    var network: [NetworkUsage] = []
    var disk = DiskSurvey.Pod()
  }

  struct Machine: Sendable, Equatable {
    var startTime: Timestamp?
    var network: [NetworkUsage] = []
    /// Where the agent keeps volumes and logs.
    var filesystem: FilesystemUsage?
    /// Where containers and images are.
    var imageFilesystem: FilesystemUsage?
    var imageBytes: UInt64 = 0
    var processes: Int64 = 0
    var maximumProcesses: Int64 = 0
    var swapFreeBytes: UInt64 = 0
    var swapUsedBytes: UInt64 = 0
  }

  var time: Timestamp
  var node: Usage
  var containers: [Container]
  /// By their UIDs.
  var pods: [String: Pod] = [:]
  var machine = Machine()

  /// The same in the order in which pods and their containers are told.
  var sorted: [Container] {
    containers.sorted {
      ($0.podNamespace, $0.podName, $0.name) < ($1.podNamespace, $1.podName, $1.name)
    }
  }
}

extension UsageSnapshot.Usage {
  /// How much of the cores was taken since `earlier`, in billionths of one; nil where that is no time.
  func nanoCores(since earlier: Self) -> UInt64? {
    let milliseconds = time.milliseconds(since: earlier.time)
    guard milliseconds > 0, cpuNanoseconds >= earlier.cpuNanoseconds else { return nil }
    return (cpuNanoseconds - earlier.cpuNanoseconds) &* 1_000 / UInt64(milliseconds)
  }

  /// Nil where one is missing: the sum would be too small.
  static func sum(_ usages: [Self?]) -> Self? {
    var total: Self?
    for usage in usages {
      guard let usage else { return nil }
      guard let before = total else {
        total = usage
        continue
      }
      total = .init(
        time: max(before.time, usage.time),
        cpuNanoseconds: before.cpuNanoseconds &+ usage.cpuNanoseconds,
        workingSetBytes: before.workingSetBytes &+ usage.workingSetBytes,
        memory: before.memory + usage.memory)
    }
    return total
  }
}

extension UsageSnapshot.Memory {
  static func + (left: Self, right: Self) -> Self {
    func sum(_ path: KeyPath<Self, UInt64?>) -> UInt64? {
      guard let left = left[keyPath: path], let right = right[keyPath: path] else { return nil }
      return left &+ right
    }
    return .init(
      availableBytes: sum(\.availableBytes), usageBytes: sum(\.usageBytes),
      rssBytes: sum(\.rssBytes), pageFaults: sum(\.pageFaults),
      majorPageFaults: sum(\.majorPageFaults))
  }
}

/// The snapshots of the last minute, to compare a new one with. Pure.
struct UsageWindow: Sendable {
  /// What is older says nothing of the present.
  static let maximumSeconds: Int64 = 60
  /// Shorter than this, one burst counts too much.
  static let wantedSeconds: Int64 = 10

  private(set) var snapshots: [UsageSnapshot] = []

  /// Adds a snapshot; returns the one to compare it with: the newest that is old enough, else the
  /// oldest.
  mutating func add(_ snapshot: UsageSnapshot) -> UsageSnapshot? {
    snapshots.removeAll {
      $0.time.adding(seconds: Self.maximumSeconds) < snapshot.time || $0.time >= snapshot.time
    }
    let base =
      snapshots.last { $0.time.adding(seconds: Self.wantedSeconds) <= snapshot.time }
      ?? snapshots.first
    // One for each second is enough, however often somebody asks.
    if snapshots.last.map({ snapshot.time.milliseconds(since: $0.time) >= 1_000 }) ?? true {
      snapshots.append(snapshot)
    }
    return base
  }
}
