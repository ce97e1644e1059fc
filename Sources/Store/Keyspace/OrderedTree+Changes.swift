extension OrderedTree.Node {
  typealias Node = OrderedTree.Node
  typealias Split = (separator: Key, right: Node)

  /// `self` is referenced by the mutating tree alone.
  ///
  /// - Parameters:
  ///   - known: see `find`.
  ///   - body: gets the key as the tree holds it, where it does.
  func update(
    _ key: Key, known: Int, _ body: (Key, Value?) -> Value
  ) -> (previous: Value?, split: Split?) {
    let (index, isThere, isAlike) = find(key, known: known)
    if isLeaf {
      if isThere {
        let previous = values[index]
        values[index] = body(header.keys[index], previous)
        return (previous, nil)
      }
      let value = body(key, nil)
      (values + index + 1).moveInitialize(from: values + index, count: keyCount - index)
      (values + index).initialize(to: value)
      insertKey(key, at: index, isAlike: isAlike)
      header.count += 1
      guard keyCount > Self.maximumKeys else { return (nil, nil) }
      // Keys that arrive in order, as in a restore, leave full nodes behind.
      return (nil, splitLeaf(at: index == keyCount - 1 ? index : keyCount / 2))
    }
    let place = isThere ? index + 1 : index
    let (previous, split) = uniqueChild(place).update(
      key, known: self.known(at: place, known), body)
    if previous == nil { header.count += 1 }
    guard let split else { return (previous, nil) }
    insert(split, at: place)
    guard keyCount > Self.maximumKeys else { return (previous, nil) }
    return (previous, splitInner(at: place == keyCount - 1 ? place - 1 : keyCount / 2))
  }

  /// `self` is referenced by the mutating tree alone and holds `key`.
  func remove(_ key: Key) -> Value? {
    let (index, isThere, _) = find(key)
    if isLeaf {
      guard isThere else { return nil }
      let removed = (values + index).move()
      (values + index).moveInitialize(from: values + index + 1, count: keyCount - index - 1)
      removeKey(at: index)
      header.count -= 1
      return removed
    }
    let place = isThere ? index + 1 : index
    let child = uniqueChild(place)
    let previous = child.remove(key)
    if previous != nil { header.count -= 1 }
    if child.keyCount < Self.minimumKeys { rebalance(place) }
    return previous
  }

  private func uniqueChild(_ index: Int) -> Node {
    if !isKnownUniquelyReferenced(&children[index]) { children[index] = children[index].copy() }
    return children[index]
  }

  /// Takes a node that was split off the child at `place`.
  private func insert(_ split: Split, at place: Int) {
    let after = keyCount - place
    (children + place + 2).moveInitialize(from: children + place + 1, count: after)
    (children + place + 1).initialize(to: split.right)
    insertKey(split.separator, at: place, isAlike: find(split.separator).isAlike)
  }

  private func splitLeaf(at index: Int) -> Split {
    let right = Node.make(isLeaf: true)
    right.values.moveInitialize(from: values + index, count: keyCount - index)
    right.header.count = keyCount - index
    right.take(takeKeys(from: index))
    header.count = index
    return (right.header.keys[0], right)
  }

  /// The key at `index` moves up between the halves.
  private func splitInner(at index: Int) -> Split {
    let right = Node.make(isLeaf: false)
    right.children.moveInitialize(from: children + index + 1, count: keyCount - index)
    right.take(takeKeys(from: index + 1))
    right.header.count = (0...right.keyCount).reduce(0) { $0 + right.children[$1].count }
    header.count -= right.count
    let separator = header.keys[index]
    removeKey(at: index)
    return (separator, right)
  }

  /// Joins a child that became small with a neighbour, and halves the two where they are too
  /// much for one node.
  private func rebalance(_ index: Int) {
    guard keyCount > 0 else { return }
    let first = index > 0 ? index - 1 : 0
    let (left, right) = (children[first], children[first + 1])
    let separator = header.keys[first]
    removeKey(at: first)
    (children + first + 1).deinitialize(count: 1)
    (children + first + 1).moveInitialize(from: children + first + 2, count: keyCount - first)
    let (joined, split) = left.joined(with: right, separator)
    children[first] = joined
    if let split { insert(split, at: first) }
  }

  /// What two neighbours have, in one node or, where that is too much for one, in two.
  private func joined(with right: Node, _ separator: Key) -> (Node, Split?) {
    let keys =
      isLeaf ? header.keys + right.header.keys : header.keys + [separator] + right.header.keys
    let middle = keys.count / 2
    let isOne = keys.count <= Self.maximumKeys
    if isLeaf {
      let all =
        Array(UnsafeBufferPointer(start: values, count: keyCount))
        + UnsafeBufferPointer(start: right.values, count: right.keyCount)
      if isOne { return (Node.leaf(keys, all), nil) }
      return (
        Node.leaf(Array(keys[..<middle]), Array(all[..<middle])),
        (keys[middle], Node.leaf(Array(keys[middle...]), Array(all[middle...])))
      )
    }
    let all =
      Array(UnsafeBufferPointer(start: children, count: keyCount + 1))
      + UnsafeBufferPointer(start: right.children, count: right.keyCount + 1)
    if isOne { return (Node.inner(keys, all), nil) }
    return (
      Node.inner(Array(keys[..<middle]), Array(all[...middle])),
      (keys[middle], Node.inner(Array(keys[(middle + 1)...]), Array(all[(middle + 1)...])))
    )
  }

  // MARK: Visiting

  /// Visits in order; false if `body` stopped the visit.
  func visit(from start: Key?, to end: Key?, _ body: (Key, Value) -> Bool) -> Bool {
    if isLeaf {
      var index = start.map { lowerBound($0) } ?? 0
      let last = end.map { lowerBound($0) } ?? keyCount
      while index < last {
        if !body(header.keys[index], values[index]) { return false }
        index += 1
      }
      return true
    }
    let first = start.map { childIndex(for: $0) } ?? 0
    let last = end.map { lowerBound($0) } ?? keyCount
    guard first <= last else { return true }
    for index in first...last {
      // Only the outermost children can hold keys beyond a bound.
      let goesOn = children[index].visit(
        from: index == first ? start : nil, to: index == last ? end : nil, body)
      if !goesOn { return false }
    }
    return true
  }
}
