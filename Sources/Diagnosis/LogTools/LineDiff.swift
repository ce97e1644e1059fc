import KubernetesCore

/// A unified diff of two texts, for people.
public enum LineDiff {
  public enum Line: Sendable, Hashable {
    case same(String)
    case removed(String)
    case added(String)
  }

  /// Returns an edit script. Past `maximumSteps`, it replaces all between the first and the last change.
  public static func lines(from old: [String], to new: [String], maximumSteps: Int = 2_000_000)
    -> [Line]
  {
    var prefix = 0
    while prefix < old.count, prefix < new.count, old[prefix] == new[prefix] { prefix += 1 }
    var suffix = 0
    while suffix < old.count - prefix, suffix < new.count - prefix,
      old[old.count - 1 - suffix] == new[new.count - 1 - suffix]
    { suffix += 1 }
    let middle = script(
      Array(old[prefix..<(old.count - suffix)]), Array(new[prefix..<(new.count - suffix)]),
      maximumSteps: maximumSteps)
    return old[..<prefix].map(Line.same) + middle + old[(old.count - suffix)...].map(Line.same)
  }

  private static func script(_ old: [String], _ new: [String], maximumSteps: Int) -> [Line] {
    guard let parts = TextDifference.parts(old, new, within: maximumSteps) else {
      return old.map(Line.removed) + new.map(Line.added)
    }
    return parts.flatMap {
      $0.isSame
        ? old[$0.before].map(Line.same)
        : old[$0.before].map(Line.removed) + new[$0.after].map(Line.added)
    }
  }

  /// With `context` unchanged lines around each change, `…` where more are left out.
  public static func render(_ lines: [Line], context: Int = 3, color: Bool) -> String {
    var keep = [Bool](repeating: false, count: lines.count)
    for (position, line) in lines.enumerated() {
      if case .same = line { continue }
      for near in max(0, position - context)...min(lines.count - 1, position + context) {
        keep[near] = true
      }
    }
    var output = ""
    var skipped = false
    for (position, line) in lines.enumerated() {
      guard keep[position] else {
        skipped = true
        continue
      }
      if skipped { output += color ? "\u{1B}[36m  …\u{1B}[0m\n" : "  …\n" }
      skipped = false
      switch line {
      case .same(let text): output += "  \(text)\n"
      case .removed(let text): output += color ? "\u{1B}[31m- \(text)\u{1B}[0m\n" : "- \(text)\n"
      case .added(let text): output += color ? "\u{1B}[32m+ \(text)\u{1B}[0m\n" : "+ \(text)\n"
      }
    }
    return output
  }
}
