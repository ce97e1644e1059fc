/// The flags by which a strategy selects among the behaviours of the generic operations.
struct ResourceTraits: OptionSet, Sendable {
  let rawValue: UInt16

  /// A create sets `metadata.generation` to 1.
  static let initializesGeneration: Self = Self(rawValue: 1 << 0)
  /// A change of the desired state increments `metadata.generation`.
  static let incrementsGeneration: Self = Self(rawValue: 1 << 1)
  static let tracksGeneration: Self = [.initializesGeneration, .incrementsGeneration]

  /// A create keeps the sent status, although the resource has a `status` subresource.
  static let keepsStatusOnCreate: Self = Self(rawValue: 1 << 2)
  /// An update of a missing object creates it.
  static let createsOnUpdate: Self = Self(rawValue: 1 << 3)
  /// An update without a `resourceVersion` is invalid.
  static let requiresResourceVersion: Self = Self(rawValue: 1 << 4)
  /// Validation sees the storage version instead of the requested one.
  static let validatesStorageVersion: Self = Self(rawValue: 1 << 5)

  /// The default propagation policy is `Orphan`.
  static let orphansByDefault: Self = Self(rawValue: 1 << 6)
  /// A delete ignores its propagation policy.
  static let ignoresPropagationPolicy: Self = Self(rawValue: 1 << 7)
  /// A delete gets an implicit UID precondition, and failed preconditions name the resource.
  static let deletesByUID: Self = Self(rawValue: 1 << 8)

  /// Errors name the core group, whichever group serves the resource.
  static let reportsCoreGroup: Self = Self(rawValue: 1 << 9)
  /// `HistoryRestriction` applies to superseded and deleted versions.
  static let restrictsHistory: Self = Self(rawValue: 1 << 10)
}
