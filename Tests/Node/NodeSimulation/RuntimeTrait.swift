import Raft

/// A behavior that CRI allows and that the fake runtime has only with some seeds.
enum RuntimeTrait: CaseIterable, Sendable {
  /// Every sandbox is listed as ready before it has an address.
  case lateAddresses
  /// `ContainerStatus` omits the resources.
  case noResources
  /// containerd's event stream is not served.
  case noEvents
  /// `RemovePodSandbox` does not release the network of a sandbox that was not stopped.
  case noImplicitStop
  /// `ListContainers` rounds creation times down to seconds.
  case coarseTimes
  /// Lists begin with the newest entry.
  case newestFirst
  /// The error for a missing sandbox or container lacks the code `NotFound`.
  case untypedErrors

  /// Returns no trait for half of the seeds, and a random subset for the others.
  static func chosen(seed: UInt64) -> [RuntimeTrait] {
    var random = SplitMix64(seed: seed, stream: 7)
    return random.next(below: 2) == 0 ? [] : allCases.filter { _ in random.next(below: 2) == 0 }
  }
}
