import Raft

/// The seeded generator of property tests.
public typealias SplitMix64 = Raft.SplitMix64
