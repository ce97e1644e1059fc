/// What is different between two texts, as `diff -u` shows it. Of all ways to show it, this is the one
/// that upstream's library takes: around the longest part that both have in common.
package struct TextDifference {
  /// Texts of more lines aren't compared, nor are those that are alike in too many places: that can take
  /// as long as the square of their length.
  static let maximumLines = 4096
  private static let maximumSteps = 200_000
  /// How many unchanged lines are shown around a change.
  private static let context = 3

  private let before: [Int]
  private let after: [Int]
  /// Where each line stands in the text as it is now; of long texts without those that are common.
  private let places: [Int: [Int]]

  /// - Returns: empty where nothing is different, or too much to look at.
  package static func unified(_ before: [String], _ after: [String]) -> String {
    guard max(before.count, after.count) <= maximumLines else { return "" }
    let difference = TextDifference(before, after)
    guard let matches = difference.matches(within: maximumSteps) else { return "" }
    return difference.hunks(matches).map { text(of: $0, before, after) }.joined()
  }

  /// Returns the equal and the changed parts in order; nil if finding them exceeds `steps`.
  package static func parts(_ before: [String], _ after: [String], within steps: Int) -> [Part]? {
    let difference = TextDifference(before, after)
    return difference.matches(within: steps).map(difference.parts)
  }

  private init(_ old: [String], _ new: [String]) {
    var numbers: [String: Int] = [:]
    func number(_ line: String) -> Int {
      if let known = numbers[line] { return known }
      numbers[line] = numbers.count
      return numbers.count - 1
    }
    let (before, after) = (old.map(number), new.map(number))
    self.before = before
    self.after = after
    var places: [Int: [Int]] = [:]
    for (position, line) in after.enumerated() { places[line, default: []].append(position) }
    if after.count >= 200 { places = places.filter { $0.value.count <= after.count / 100 + 1 } }
    self.places = places
  }

  /// A part of each text; where they are the same, `isSame`.
  package struct Part {
    package var before: Range<Int>
    package var after: Range<Int>
    package var isSame: Bool
  }

  private struct Match {
    var before: Int
    var after: Int
    var count = 0
  }

  private func longestMatch(_ old: Range<Int>, _ new: Range<Int>, steps: inout Int) -> Match {
    var best = Match(before: old.lowerBound, after: new.lowerBound)
    // How many lines up to each position of the new text are those up to a line of the old one.
    var lengths: [Int: Int] = [:]
    for position in old {
      steps += 1
      var next: [Int: Int] = [:]
      for place in places[before[position]] ?? [] where place >= new.lowerBound {
        guard place < new.upperBound else { break }
        steps += 1
        let length = (lengths[place - 1] ?? 0) + 1
        next[place] = length
        if length > best.count {
          best = Match(
            before: position - length + 1, after: place - length + 1, count: length)
        }
      }
      lengths = next
    }
    while best.before > old.lowerBound, best.after > new.lowerBound,
      before[best.before - 1] == after[best.after - 1]
    {
      best = Match(before: best.before - 1, after: best.after - 1, count: best.count + 1)
    }
    while best.before + best.count < old.upperBound, best.after + best.count < new.upperBound,
      before[best.before + best.count] == after[best.after + best.count]
    {
      best.count += 1
    }
    return best
  }

  /// What both texts have in common, in order; nil where that takes too long to find.
  private func matches(within limit: Int) -> [Match]? {
    var matches: [Match] = []
    var steps = 0
    var open = [(0..<before.count, 0..<after.count)]
    while let (old, new) = open.popLast() {
      guard steps < limit else { return nil }
      let match = longestMatch(old, new, steps: &steps)
      guard match.count > 0 else { continue }
      matches.append(match)
      let (oldEnd, newEnd) = (match.before + match.count, match.after + match.count)
      if old.lowerBound < match.before, new.lowerBound < match.after {
        open.append((old.lowerBound..<match.before, new.lowerBound..<match.after))
      }
      if oldEnd < old.upperBound, newEnd < new.upperBound {
        open.append((oldEnd..<old.upperBound, newEnd..<new.upperBound))
      }
    }
    return matches.sorted { $0.before < $1.before }
  }

  private func parts(_ matches: [Match]) -> [Part] {
    var parts: [Part] = []
    var (old, new) = (0, 0)
    for match in matches + [Match(before: before.count, after: after.count)] {
      if old < match.before || new < match.after {
        parts.append(Part(before: old..<match.before, after: new..<match.after, isSame: false))
      }
      (old, new) = (match.before + match.count, match.after + match.count)
      guard match.count > 0 else { continue }
      if let last = parts.last, last.isSame {
        parts[parts.count - 1].before = last.before.lowerBound..<old
        parts[parts.count - 1].after = last.after.lowerBound..<new
      } else {
        parts.append(Part(before: match.before..<old, after: match.after..<new, isSame: true))
      }
    }
    return parts
  }

  /// Changes that are near each other, with the lines around them.
  private func hunks(_ matches: [Match]) -> [[Part]] {
    var hunks: [[Part]] = []
    var hunk: [Part] = []
    let parts = parts(matches)
    for (index, part) in parts.enumerated() {
      guard part.isSame else {
        hunk.append(part)
        continue
      }
      let (isFirst, isLast) = (index == 0, index == parts.count - 1)
      if !isFirst, !isLast, part.before.count <= 2 * Self.context {
        hunk.append(part)
        continue
      }
      if !isFirst {
        hunk.append(
          Part(
            before: part.before.prefix(Self.context), after: part.after.prefix(Self.context),
            isSame: true))
        hunks.append(hunk)
      }
      hunk =
        isLast
        ? []
        : [
          Part(
            before: part.before.suffix(Self.context), after: part.after.suffix(Self.context),
            isSame: true)
        ]
    }
    if !hunk.isEmpty { hunks.append(hunk) }
    return hunks
  }

  private static func text(of hunk: [Part], _ before: [String], _ after: [String]) -> String {
    guard let first = hunk.first, let last = hunk.last else { return "" }
    let old = first.before.lowerBound..<last.before.upperBound
    let new = first.after.lowerBound..<last.after.upperBound
    var text = "@@ -\(place(of: old)) +\(place(of: new)) @@\n"
    for part in hunk {
      if part.isSame {
        for line in before[part.before] { text += " \(line)\n" }
      } else {
        for line in before[part.before] { text += "-\(line)\n" }
        for line in after[part.after] { text += "+\(line)\n" }
      }
    }
    return text
  }

  /// Where lines stand, counted from one, and how many they are unless it is one.
  private static func place(of lines: Range<Int>) -> String {
    switch lines.count {
    case 0: "\(lines.lowerBound),0"
    case 1: "\(lines.lowerBound + 1)"
    default: "\(lines.lowerBound + 1),\(lines.count)"
    }
  }
}
