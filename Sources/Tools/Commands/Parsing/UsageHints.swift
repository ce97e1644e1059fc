import ArgumentParser
import ClusterConfiguration

/// Names the command or flag that a rejected command line probably meant.
struct UsageHints {
  /// The commands on which a flag of k3s is a likely mistake; the empty path is the root.
  private static let hostCommands: [[String]] = [
    [], ["init"], ["join"], ["server"], ["run"], ["up"],
  ]

  /// The deepest command that the arguments select, its names, and the remaining arguments.
  private var command: any ParsableCommand.Type = Taffrail.self
  private var path: [String] = []
  private var rest: ArraySlice<String>

  init(_ arguments: [String]) {
    rest = arguments.dropFirst(arguments.first == "help" ? 1 : 0)
    while let next = rest.first.flatMap({ command.subcommand(named: $0) }) {
      (command, rest) = (next, rest.dropFirst())
      path.append(next._commandName)
    }
  }

  /// The selected command as the user types it.
  var commandName: String { Self.line(path) }

  /// Whether an unknown word may be an argument of a default subcommand.
  var hasDefaultSubcommand: Bool { command.configuration.defaultSubcommand != nil }

  /// The error for a word in the place of a subcommand; nil if there is none, or it may be a path.
  var subcommandError: String? {
    let names = command.configuration.subcommands.filter { $0.configuration.shouldDisplay }
      .map { $0._commandName }
    guard !names.isEmpty, let word = rest.first, !word.hasPrefix("-"), word != "help",
      command.configuration.defaultSubcommand?.declarations.contains(where: {
        $0.kind == .positional
      }) != true
    else { return nil }
    return "\(word.debugDescription) is not a subcommand of `\(commandName)`; "
      + advice(for: word, among: names)
  }

  /// The errors for flags and values of k3s, and for flags of another command; nil without any.
  var flagError: String? {
    guard Self.hostCommands.contains(path) else { return nil }
    let given = GivenArguments(rest, declarations: command.declarations)
    let errors = given.unknown.compactMap { flag in
      advice(forFlag: flag).map { "`\(commandName)` has no option \(flag); \($0)" }
    }
    let disabled = rest.contains { $0.hasPrefix("--disable") } ? disabledComponents : []
    let lines = errors + disabled
    return lines.isEmpty ? nil : lines.joined(separator: "\n")
  }

  private func advice(forFlag flag: String) -> String? {
    if let advice = K3sEquivalents.flags[String(flag.drop { $0 == "-" })] {
      let appliesToJoin =
        path == ["join"]
        && command.declarations.contains { $0.key == K3sEquivalents.key(suggestedBy: advice) }
      return appliesToJoin ? advice.replacing("taffrail init", with: "taffrail join") : advice
    }
    guard [["init"], ["join"], ["server"]].contains(path) else { return nil }
    return OptionsFile.commands.first { $0.declarations.contains { $0.spellings.contains(flag) } }
      .map { "use `taffrail \($0._commandName) \(flag)`" }
  }

  /// Advice for each of k3s's components in `--disable`, which only `init` declares.
  private var disabledComponents: [String] {
    let lists = GivenArguments(rest, declarations: InitCommand.declarations).values["disable"] ?? []
    return lists.flatMap { $0.split(separator: ",") }.compactMap { name in
      K3sEquivalents.components[String(name)].map { "--disable does not take \(name); \($0)" }
    }
  }

  private func advice(for word: String, among names: [String]) -> String {
    let words = path + rest.prefix(2)
    for count in (path.count + 1...words.count).reversed() {
      if let advice = K3sEquivalents.commands[words.prefix(count).joined(separator: " ")] {
        return advice
      }
    }
    let parents = Taffrail.configuration.subcommands.filter {
      $0.configuration.shouldDisplay && $0.subcommand(named: word) != nil
    }
    let elsewhere =
      parents.map { [$0._commandName, word] }
      + (Taffrail.subcommand(named: word) == nil ? [] : [[word]])
    // Two edits turn a short word into any other.
    let nearest =
      names.first { $0.sorted() == word.sorted() }
      ?? (word.count > 2 ? Suggestion.nearest(to: word, among: names) : nil)
    let candidates = elsewhere.isEmpty ? nearest.map { [path + [$0]] } ?? [] : elsewhere
    guard !candidates.isEmpty else { return "it has \(names.joined(separator: ", "))" }
    var lines: [String] = []
    for line in candidates.map({ "`\(Self.line(Self.shortForm(of: $0)))`" })
    where !lines.contains(line) {
      lines.append(line)
    }
    return "did you mean \(lines.joined(separator: " or "))?"
  }

  /// Returns the top-level name of a command that has one, and otherwise `path`.
  private static func shortForm(of path: [String]) -> [String] {
    guard path.count == 2, let short = Taffrail.subcommand(named: path[1]),
      let long = Taffrail.subcommand(named: path[0])?.subcommand(named: path[1]), short == long
    else { return path }
    return [path[1]]
  }

  private static func line(_ path: [String]) -> String {
    (["taffrail"] + path).joined(separator: " ")
  }
}
