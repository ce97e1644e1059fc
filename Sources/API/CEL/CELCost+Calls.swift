extension CELCost {
  /// In elements, or for text in bytes.
  struct Size: Sendable {
    var minimum: UInt64
    var maximum: UInt64

    init(minimum: UInt64, maximum: UInt64) {
      self.minimum = minimum
      self.maximum = maximum
    }

    init(_ size: UInt64) { self.init(minimum: size, maximum: size) }

    func union(_ other: Size) -> Size {
      Size(minimum: min(minimum, other.minimum), maximum: max(maximum, other.maximum))
    }

    func adding(_ other: Size) -> Size {
      Size(
        minimum: CELCost.sum(minimum, other.minimum), maximum: CELCost.sum(maximum, other.maximum))
    }

    func multiplied(by other: Size) -> Size {
      Size(
        minimum: CELCost.product(minimum, other.minimum),
        maximum: CELCost.product(maximum, other.maximum))
    }

    /// One that takes in those of all values.
    static func union(_ values: [Value]) -> Size {
      guard let first = values.first else { return Size(0) }
      return values.dropFirst().reduce(first.knownSize) { $0.union($1.knownSize) }
    }
  }

  /// The share of a text's length that going through it costs, and that of an expression's for a pattern.
  private static let traversal = 0.1
  private static let pattern = 0.25

  private static func share(_ size: UInt64, _ factor: Double) -> UInt64 {
    let share = (Double(size) * factor).rounded(.up)
    return share < Double(UInt64.max) ? UInt64(share) : .max
  }

  private static func traversal(_ size: Size, times: Double = 1) -> UInt64 {
    share(size.maximum, times * traversal)
  }

  /// The most that a call costs with its operands, and what is known of its result.
  static func call(
    _ name: String, _ target: Estimate?, _ arguments: [Estimate], _ context: CELCost
  ) -> (UInt64, Value) {
    let spent = ((target.map { [$0] } ?? []) + arguments).reduce(0) { sum($0, $1.cost) }
    let sizes = arguments.map(\.value.knownSize)
    switch name {
    case "_&&_", "_||_": return (spent, Value())
    case "dyn":
      var value = arguments.first?.value ?? Value()
      value.place = nil
      return (sum(spent, 1), value)
    case "_?_:_":
      let (left, right) = (arguments[1].value, arguments[2].value)
      return (
        sum(arguments[0].cost, max(arguments[1].cost, arguments[2].cost)),
        Value(
          size: sizes[1].union(sizes[2]), key: left.key.flatMap { right.key?.union($0) },
          element: left.element.flatMap { right.element?.union($0) })
      )
    case "_+_": return addition(arguments, spent)
    default: break
    }
    var cost: UInt64 = 1
    var size: Size?
    if let target {
      (cost, size) = memberCall(name, target.value, arguments.map(\.value), context)
    } else {
      (cost, size) = globalCall(name, arguments.map(\.value))
    }
    return (sum(spent, cost), Value(size: size))
  }

  private static func addition(_ arguments: [Estimate], _ spent: UInt64) -> (UInt64, Value) {
    let (left, right) = (arguments[0].value, arguments[1].value)
    let size = left.knownSize.adding(right.knownSize)
    func both(_ isSuch: (CELType) -> Bool) -> Bool {
      [left.type, right.type].allSatisfy { $0 == .dyn || isSuch($0) }
    }
    let isText = both { $0 == .string || $0 == .bytes }
    let isList = both { if case .list = $0 { true } else { false } }
    guard isText || isList else { return (sum(spent, 1), Value()) }
    return (
      sum(spent, isText ? traversal(size) : 1),
      Value(
        size: size, key: left.key.flatMap { right.key?.union($0) },
        element: left.element.flatMap { right.element?.union($0) })
    )
  }

  private static func globalCall(_ name: String, _ arguments: [Value]) -> (UInt64, Size?) {
    let sizes = arguments.map(\.knownSize)
    let types = arguments.map(\.type)
    switch name {
    case "_==_", "_!=_":
      if name == "_==_", types[0] == types[1], case .opaque(let type) = types[0] {
        switch type {
        case "kubernetes.URL": return (traversal(sizes[1]), nil)
        case "kubernetes.NamedFormat": return (7, nil)
        default: return (1, nil)
        }
      }
      return (share(min(sizes[0].maximum, sizes[1].maximum), traversal), nil)
    case "_<_", "_<=_", "_>_", "_>=_":
      let isText = types.allSatisfy { [.string, .bytes, .dyn].contains($0) }
      guard isText else { return (1, nil) }
      let cost = share(min(sizes[0].maximum, sizes[1].maximum), traversal)
      return (types.contains(.dyn) ? max(1, cost) : cost, nil)
    case "@in":
      if case .map = types[1] { return (1, nil) }
      return (types[1] == .dyn ? max(1, sizes[1].maximum) : sizes[1].maximum, nil)
    case "url": return (traversal(sizes[0]), sizes[0])
    case "string" where types[0] == .bytes:
      return (
        traversal(sizes[0]), Size(minimum: sizes[0].minimum / 4, maximum: sizes[0].maximum)
      )
    case "bytes" where types[0] == .string:
      return (
        traversal(sizes[0]),
        Size(minimum: sizes[0].minimum, maximum: sizes[0].maximum &* 4)
      )
    case "strings.quote":
      return (
        traversal(sizes[0]),
        Size(minimum: sizes[0].minimum &+ 2, maximum: sizes[0].maximum &* 2 &+ 2)
      )
    case "sets.contains", "sets.intersects", "sets.equivalent":
      let pairs = sizes[0].multiplied(by: sizes[1]).maximum
      return (sum(share(pairs, name == "sets.equivalent" ? 2 : 1), 1), nil)
    default: return (1, nil)
    }
  }

  private static func memberCall(
    _ name: String, _ target: Value, _ arguments: [Value], _ context: CELCost
  ) -> (UInt64, Size?) {
    let size = target.knownSize
    let first = arguments.first?.knownSize ?? Size(0)
    /// That of the elements of a list; nil where the value is none.
    var element: (type: CELType, size: Size)?
    if case .list(let type) = target.type {
      var found: Size?
      if target.place != nil { found = Self.size(of: place(.elements, of: target, context)) }
      element = (type, found ?? Size(minimum: 0, maximum: .max))
    }
    switch name {
    case "startsWith", "endsWith": return (traversal(first), nil)
    case "contains": return (product(traversal(size), traversal(first)), nil)
    case "matches", "find", "findAll":
      let cost = product(traversal(size.adding(Size(1))), share(first.maximum, pattern))
      return (cost, name == "matches" ? nil : Size(minimum: 0, maximum: size.maximum))
    case "format": return (traversal(size), nil)
    case "isSorted", "sum", "max", "min", "indexOf", "lastIndexOf":
      guard let element else { return (traversal(size), nil) }
      let isText = element.type == .string || element.type == .bytes
      return (product(size.maximum, sum(1, isText ? traversal(element.size) : 0)), nil)
    case "lowerAscii", "upperAscii", "substring", "trim": return (traversal(size), size)
    case "replace":
      return (
        traversal(size, times: 2),
        replaced(size, first, arguments.dropFirst().first?.knownSize ?? Size(0))
      )
    case "split":
      let parts = arguments.dropFirst().first?.literal ?? size.maximum
      return (traversal(size, times: 2), Size(minimum: 0, maximum: parts))
    case "join":
      var length = element.map { size.multiplied(by: $0.size) } ?? Size(0)
      if !arguments.isEmpty {
        let gaps = Size(
          minimum: size.minimum > 0 ? size.minimum - 1 : 0,
          maximum: size.maximum > 0 ? size.maximum - 1 : 0)
        length = length.adding(first.multiplied(by: gaps))
      }
      return (traversal(length), length)
    case "containsIP", "containsCIDR":
      // Addresses have up to 16 bytes, of which each side is read.
      let text = arguments.first?.type == .string ? traversal(first) : 0
      return (sum(name == "containsIP" ? 4 : 7, text), nil)
    case "validate": return (product(traversal(first), 32), nil)
    default: return (1, nil)
    }
  }

  /// How long a text may be with some of it replaced.
  private static func replaced(_ size: Size, _ old: Size, _ new: Size) -> Size {
    func parts(_ size: UInt64, _ old: UInt64) -> UInt64 {
      let parts = (Double(size) / Double(old)).rounded(.up)
      return parts < Double(UInt64.max) ? UInt64(parts) : .max
    }
    var longest: UInt64
    if old.minimum == 0 {
      longest = sum(product(sum(size.maximum, 1), new.maximum), size.maximum)
    } else if new.maximum <= old.minimum {
      longest = size.maximum
    } else {
      longest = product(parts(size.maximum, old.minimum), new.maximum)
    }
    var shortest: UInt64
    if old.maximum == 0 {
      shortest = sum(product(sum(size.minimum, 1), new.minimum), size.minimum)
    } else if old.maximum <= new.minimum {
      shortest = size.minimum
    } else {
      shortest = product(parts(size.minimum, old.maximum), new.minimum)
    }
    return Size(minimum: shortest, maximum: longest)
  }
}

extension CELCost.Value {
  /// Where nothing is known, any.
  var knownSize: CELCost.Size { size ?? CELCost.Size(minimum: 0, maximum: .max) }
}
