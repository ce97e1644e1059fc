import JSONDocument

/// Which plugins of one sort, policies or webhooks, are asked again about an object that others have changed
/// after them. All plugins look at an object once more where one of either sort has changed it. Pure.
public struct Reinvocation<ID: Hashable & Sendable>: Sendable {
  /// Whether a change by one is also a reason to ask that one again, as for policies.
  private let looksAtOwnChanges: Bool
  /// Those that have been asked and want to be asked again once there is a reason.
  private var asked: Set<ID> = []
  private var again: Set<ID> = []
  /// What the object was like when all had been asked.
  private var output: JSONValue?
  private var isSecond = false
  /// Whether one of them has changed the object.
  public private(set) var hasChanged = false

  public init(looksAtOwnChanges: Bool = false) { self.looksAtOwnChanges = looksAtOwnChanges }

  /// Before the first of them is asked.
  public mutating func begin(with object: JSONValue?, isSecond: Bool) {
    self.isSecond = isSecond
    if isSecond, object != output { takeUpAll() }
  }

  /// Whether one is asked now. Nobody is asked for the first time when all look once more.
  public func includes(_ id: ID) -> Bool { !isSecond || again.contains(id) }

  public mutating func note(_ id: ID, hasChanged: Bool, isReinvoked: Bool) {
    if hasChanged {
      takeUpAll()
      self.hasChanged = true
    }
    if isReinvoked { asked.insert(id) }
  }

  /// After the last of them has been asked.
  public mutating func end(with object: JSONValue?) {
    output = object
    if looksAtOwnChanges, hasChanged { takeUpAll() }
  }

  private mutating func takeUpAll() {
    again.formUnion(asked)
    asked = []
  }
}
