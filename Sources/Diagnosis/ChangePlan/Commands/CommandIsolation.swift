/// Points kubectl and helm at a fork, and rejects a command line that visibly selects a cluster.
///
/// `Sandbox` enforces the isolation; these checks give an earlier and more specific error.
public enum CommandIsolation {
  public struct Violation: Error, Sendable, Hashable, CustomStringConvertible {
    public var description: String
  }

  private static let clusterFlags: Set<Substring> = [
    "--kubeconfig", "--cluster", "--server", "--kube-apiserver",
  ]
  private static let contextFlags: Set<Substring> = ["--context", "--kube-context"]
  /// Programs that run a command without the fork's KUBECONFIG.
  private static let environmentResetters: Set<Substring> = ["sudo", "doas", "su", "ssh"]
  private static let clients: Set<Substring> = ["kubectl", "oc", "helm"]

  /// Rejects a command that names another cluster or drops KUBECONFIG.
  ///
  /// The arguments of a wrapper such as `sh -c` are split into words and checked as well.
  ///
  /// - Parameter contexts: The context names that the fork offers.
  public static func check(
    _ command: [String], environment: [String: String], contexts: Set<String> = []
  ) throws(Violation) {
    for words in simpleCommands(in: command) {
      var client: Substring?
      for (index, word) in words.enumerated() {
        // What follows is the command of a container.
        if word == "--", client != nil { break }
        let name = word.prefix { $0 != "=" }
        let isKubectl = client != nil && client != "helm"
        if contextFlags.contains(name) {
          let value =
            name == word ? words.dropFirst(index + 1).first : word[name.endIndex...].dropFirst()
          // The value of a variable or substitution is known only to the shell.
          if let value, !value.isEmpty, !value.contains("$"), !contexts.contains(String(value)) {
            throw Violation(
              description: "\(name) would point the command at a real cluster, because \(value) is "
                + "not a context of the selected one; select the cluster with --kubeconfig "
                + "or --context before `--`")
          }
        }
        if clusterFlags.contains(name) || (isKubectl && isServerShorthand(word)) {
          throw Violation(
            description: "\(isServerShorthand(word) ? "-s" : name) would point the command at a "
              + "real cluster; remove it, and select the cluster with --kubeconfig or "
              + "--context before `--`")
        }
        guard client == nil else { continue }
        if word.contains("="), name == "KUBECONFIG" || selectsCluster(String(name)) {
          throw Violation(
            description: "setting \(name) would point the command at a real cluster; remove it")
        }
        let program = basename(word)
        let next = words.dropFirst(index + 1).first ?? ""
        let clearsEnvironment =
          (program == "env" && next.hasPrefix("-") && next != "--")
          || (program == "unset" && words.contains("KUBECONFIG"))
        if clearsEnvironment || (index == 0 && environmentResetters.contains(program)) {
          throw Violation(
            description: "\(program) can drop the fork's KUBECONFIG, and the command would reach a "
              + "real cluster; run the command without it")
        }
        if clients.contains(program) { client = program }
      }
    }
    guard environment["HELM_DRIVER"] != "sql" else {
      throw Violation(
        description: "with HELM_DRIVER=sql, helm writes to the real release database, which a fork "
          + "does not copy; unset it")
    }
  }

  /// Returns the variables to set for the command. An empty value turns a variable off.
  ///
  /// - Parameter cacheDirectory: A private directory for kubectl's discovery cache.
  public static func overrides(
    of environment: [String: String], kubeconfig: String, cacheDirectory: String
  ) -> [String: String] {
    // A kuberc file can give any flag a default.
    var overrides = ["KUBECONFIG": kubeconfig, "KUBECACHEDIR": cacheDirectory, "KUBERC": "off"]
    for name in environment.keys where selectsCluster(name) { overrides[name] = "" }
    return overrides
  }

  private static func selectsCluster(_ variable: String) -> Bool {
    variable == "KUBERNETES_MASTER" || variable.hasPrefix("KUBERNETES_SERVICE_")
      || variable.hasPrefix("HELM_KUBE")
  }

  /// Whether the word is kubectl's `-s`, alone, with its value, or behind Boolean shorthands.
  private static func isServerShorthand(_ word: Substring) -> Bool {
    word.hasPrefix("-") && word.dropFirst().drop(while: "ARhiqtw".contains).hasPrefix("s")
  }

  private static func basename(_ word: Substring) -> Substring {
    word.split(separator: "/").last ?? word
  }

  private static func simpleCommands(in command: [String]) -> [[Substring]] {
    guard let program = command.first, !clients.contains(basename(program[...])) else {
      return [command.map { $0[...] }]
    }
    // A quoted script is a command line of its own.
    let line = command.map { $0.contains(where: \.isWhitespace) ? ";\($0);" : $0 }
    let script = line.joined(separator: " ").replacing("\\\n", with: " ")
    return [command.map { $0[...] }]
      + script.split(whereSeparator: ";&|()`\n".contains).map { part in
        part.split { $0.isWhitespace || $0 == "\"" || $0 == "'" }
      }
  }
}
