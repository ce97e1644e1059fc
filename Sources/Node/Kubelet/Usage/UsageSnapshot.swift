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
    /// Nil unless read from a cgroup.
    var details: CgroupDetails?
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
    /// The cgroup directory, relative to the root of a hierarchy.
    var cgroup: String
    var startTime: Timestamp?
    /// Nil if neither a cgroup nor the runtime provides it.
    var usage: Usage?
    /// As the pod names it.
    var image = ""
    /// What the container has written beside its volumes.
    var written: FolderUsage?
  }

  struct Pod: Sendable, Equatable {
    var uid: String
    var apiUID: String
    var name: String
    var namespace: String
    /// The cgroup directory, relative to the root of a hierarchy.
    var cgroup: String
    var startTime: Timestamp?
    /// The pod IP; empty on the host network.
    var address: String = ""
    /// Of the pod's cgroup, so it includes the sandbox and containers that have exited.
    var usage: Usage?
    /// The running containers, by name.
    var containers: [Container] = []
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
    /// Block devices by `MAJOR:MINOR`.
    var devicePaths: [String: String] = [:]
  }

  var time: Timestamp
  var node: Usage
  /// Ordered by namespace and name.
  var pods: [Pod]
  var machine = Machine()
  /// Whether `ListContainerStats` failed or was overdue.
  var hasScrapeError: Bool = false
}

extension UsageSnapshot.Usage {
  /// How much of the cores was taken since `earlier`, in billionths of one; nil where that is no time.
  func nanoCores(since earlier: Self) -> UInt64? {
    let milliseconds = time.milliseconds(since: earlier.time)
    guard milliseconds > 0, cpuNanoseconds >= earlier.cpuNanoseconds else { return nil }
    return (cpuNanoseconds - earlier.cpuNanoseconds) &* 1_000 / UInt64(milliseconds)
  }

  /// Returns the usage to compute a CPU rate against.
  ///
  /// Without an earlier sample that is zero at `startTime`, unless the start is too long ago to
  /// describe the present. The interval is then at least a second, which dampens the start's burst.
  func baseline(earlier: Self?, startTime: Timestamp?) -> Self? {
    if let earlier, nanoCores(since: earlier) != nil { return earlier }
    guard let startTime, startTime.adding(seconds: UsageWindow.maximumSeconds) >= time else {
      return nil
    }
    return Self(
      time: min(startTime, time.adding(seconds: -1)), cpuNanoseconds: 0, workingSetBytes: 0)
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
    if let base { snapshots.removeAll { $0.time < base.time } }
    // One for each second is enough, however often somebody asks.
    if snapshots.last.map({ snapshot.time.milliseconds(since: $0.time) >= 1_000 }) ?? true {
      snapshots.append(snapshot)
    }
    return base
  }
}
