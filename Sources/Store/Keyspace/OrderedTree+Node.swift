extension OrderedTree {
  /// A leaf (keys and values) or an inner node (children, and between each two of them the
  /// lowest key that the right one may hold).
  ///
  /// A search waits for memory more than for anything else. So all that it needs of an inner node is in
  /// one piece: see `find`. The keys themselves are elsewhere, and shared by copies of the node.
  final class Node: ManagedBuffer<OrderedTreeNodeHeader, UInt64> {
    /// A change copies the nodes on its path that a copy of the tree still holds, so small ones
    /// are changed sooner; but each level is one more to go through.
    static var maximumKeys: Int { 16 }
    static var minimumKeys: Int { 4 }
    /// Before it is split a node has one more.
    private static var keyRoom: Int { maximumKeys + 1 }

    static func make(isLeaf: Bool) -> Node {
      precondition(
        MemoryLayout<Value>.stride == 8,
        "values must be the size of a reference")
      let made = create(minimumCapacity: 2 * keyRoom + 1) { _ in
        OrderedTreeNodeHeader(isLeaf: isLeaf)
      }
      // What `create` makes is of the class that it is called of.
      let node = unsafeDowncast(made, to: Node.self)
      let slots = UnsafeMutableRawPointer(node.heads + keyRoom)
      if isLeaf {
        slots.bindMemory(to: Value.self, capacity: keyRoom + 1)
      } else {
        slots.bindMemory(to: Node.self, capacity: keyRoom + 1)
      }
      return node
    }

    static func leaf(_ keys: [Key] = [], _ values: [Value] = []) -> Node {
      precondition(keys.count == values.count && keys.count <= keyRoom * 2, "a value for each key")
      let node = make(isLeaf: true)
      node.take(keys)
      values.withUnsafeBufferPointer { values in
        if let first = values.baseAddress {
          node.values.initialize(from: first, count: values.count)
        }
      }
      node.header.count = values.count
      return node
    }

    static func inner(_ keys: [Key], _ children: [Node]) -> Node {
      precondition(keys.count + 1 == children.count, "a key between each two children")
      let node = make(isLeaf: false)
      node.take(keys)
      children.withUnsafeBufferPointer { children in
        if let first = children.baseAddress {
          node.children.initialize(from: first, count: children.count)
        }
      }
      node.header.count = children.reduce(0) { $0 + $1.count }
      return node
    }

    deinit {
      if isLeaf {
        values.deinitialize(count: keyCount)
      } else {
        children.deinitialize(count: keyCount + 1)
      }
    }

    func copy() -> Node {
      let copy = Self.make(isLeaf: isLeaf)
      copy.header = header
      copy.heads.update(from: heads, count: keyCount)
      if isLeaf {
        copy.values.initialize(from: values, count: keyCount)
      } else {
        copy.children.initialize(from: children, count: keyCount + 1)
      }
      return copy
    }

    var isLeaf: Bool { header.isLeaf }
    /// Keys in this subtree.
    var count: Int { header.count }
    var keyCount: Int { header.keyCount }
    var keys: [Key] { header.keys }

    /// Of each key the bytes from `header.shared` on, see `Key.word`.
    @inline(__always)
    var heads: UnsafeMutablePointer<UInt64> { withUnsafeMutablePointerToElements { $0 } }

    /// A leaf's, as many as keys.
    @inline(__always)
    var values: UnsafeMutablePointer<Value> {
      UnsafeMutableRawPointer(heads + Self.keyRoom).assumingMemoryBound(to: Value.self)
    }

    /// An inner node's, one more than keys.
    @inline(__always)
    var children: UnsafeMutablePointer<Node> {
      UnsafeMutableRawPointer(heads + Self.keyRoom).assumingMemoryBound(to: Node.self)
    }
  }
}

/// What a node of an `OrderedTree` has besides numbers and references.
struct OrderedTreeNodeHeader {
  var keys: [Key] = []
  /// As `keys.count`, which is elsewhere in memory.
  var keyCount = 0
  /// Keys in the subtree.
  var count = 0
  /// So many bytes all keys have alike, where one that ends before has zeros. May be less than there are.
  var shared = 0
  /// The last of these, eight at most, as a number.
  var lastShared: UInt64 = 0
  var isLeaf: Bool
}
