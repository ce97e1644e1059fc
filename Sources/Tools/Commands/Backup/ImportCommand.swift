import ArgumentParser
import ClusterChecks
import ClusterConfiguration
import ClusterImport
import ClusterReader
import Foundation
import JSONDocument
import KubernetesClient
import KubernetesCore
import LogTools

/// `taffrail import`.
struct ImportCommand: AsyncParsableCommand {
  enum Format: String, ExpressibleByArgument, CaseIterable { case text, json }

  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: "import",
    abstract: "Write a running Kubernetes cluster, such as k3s or kubeadm, to a backup file.",
    discussion: """
      Sends only GET requests to the source, and needs permission to list every resource. The \
      report begins with a rehearsal: what works now and would not after the move. It then names \
      what was changed, what was left out and what you have to do. The file does not hold the \
      contents of volumes.

      Move with `taffrail init --restore FILE` and `taffrail join`, each with the options file of \
      its host. Exits with 1, and writes no file, if it cannot read every object.
      """)

  @Argument(help: "The backup file to create.")
  var file: String
  @Option(help: ArgumentHelp("Kubeconfig of the source's administrator.", valueName: "file"))
  var kubeconfig: String
  @Option(help: ArgumentHelp("Kubeconfig context (default: the current one).", valueName: "name"))
  var context: String?
  @OptionGroup var passphrase: PassphraseOptions
  @Option(help: ArgumentHelp("Range of pod IPs (default: detected).", valueName: "cidr[,cidr]"))
  var podRange: String?
  @Option(help: ArgumentHelp("Range of cluster IPs (default: detected).", valueName: "cidr[,cidr]"))
  var serviceRange: String?
  @Option(
    help: ArgumentHelp(
      """
      Store a cluster setting in place of the detected one, such as clusterDomain, nodePortRange, \
      serviceAccountIssuer or disable. Repeatable.
      """, valueName: "KEY=VALUE"))
  var set: [String] = []
  @Option(
    help: ArgumentHelp(
      "Continue without the unreadable objects of a resource that an error named. Repeatable.",
      valueName: "resource"))
  var leaveOut: [String] = []
  @Option(
    help: ArgumentHelp(
      "Directory for each host's options and tokens (default: FILE.hosts). Existing files are kept.",
      valueName: "directory"))
  var hosts: String?
  @Option(
    help: ArgumentHelp(
      "The least severity of a finding that exits with 2. The files are written in any case.",
      valueName: "severity"))
  var failOn: FindingGate.Threshold = .never
  @OptionGroup var accepting: AcceptOptions
  @Option(name: [.customShort("o"), .long], help: "Format of the report.")
  var output: Format = .text

  func validate() throws { _ = try options() }

  func run() async throws {
    let gate = try accepting.gate(threshold: failOn)
    var report: ImportReport
    let findings: [Finding]
    do { (report, findings) = try await write() } catch {
      // The message may quote the source.
      let lines = "\(error)".split(separator: "\n").map { TerminalText.escaped(String($0)) }
      throw ImportError(lines.joined(separator: "\n"))
    }
    let verdict = ImportVerdict(findings, gate: gate)
    verdict.add(to: &report)
    switch output {
    case .text:
      let result = "Imported \(report.objectCount) objects of Kubernetes \(report.version)"
      let lines =
        verdict.lines + [""] + report.lines + ["", "\(result) to \(file), and verified it."]
      print(lines.map(TerminalText.escaped).joined(separator: "\n"))
    case .json:
      var json = report.json
      json["file"] = .string(file)
      json["hosts"] = .string(hostDirectory)
      verdict.add(to: &json)
      let indented = JSONIndenter.lines(of: TerminalText.escaped(json.text).utf8)
      print(String(decoding: indented, as: UTF8.self).trimmingCharacters(in: .newlines))
    }
    if passphrase.passphraseFile == nil {
      LogOutput.note(
        "warning: anyone who can read the file can read its Secrets; seal them with "
          + "--passphrase-file")
    }
    if !verdict.passed { throw ExitCode(2) }
  }

  private var hostDirectory: String { hosts ?? file + ".hosts" }

  private func write() async throws -> (ImportReport, [Finding]) {
    let (target, passphrase) = (try ImportFile(path: file), try self.passphrase.read())
    let directory = try HostDirectory(path: hostDirectory)
    let client = try HTTPSClient(
      configuration: KubeConfiguration.load(paths: [kubeconfig], context: context)
        .followingProxyVariables(),
      options: ClusterReader.clientOptions(userAgent: "taffrail-import"), rules: .clientGo())
    defer { client.shutDown() }
    LogOutput.note("Reading \(TerminalText.escaped(client.address))")
    let listed = try await ListProgress.read(client, scope: nil, keepsNewer: false)
    var options = try self.options()
    await options.download(for: listed, from: client)
    var imported = try ImportedCluster(listed, options: options, now: .now)
    try directory.write(&imported) {
      _ = try OptionsFile.expand(["join", "--options-file", $0]) { _ in }
    }
    try target.write(imported, passphrase: passphrase)
    return (imported.report, await Rehearsal(of: imported, from: listed).findings())
  }

  private func options() throws -> ImportedCluster.Options {
    func ranges(_ text: String?, _ flag: String) throws -> IPRanges? {
      guard let text else { return nil }
      guard let ranges = IPRanges(parsing: text) else {
        throw ValidationError("\(flag) takes a CIDR range such as 10.42.0.0/16, or one per family")
      }
      return ranges
    }
    var options = ImportedCluster.Options()
    options.podRanges = try ranges(podRange, "--pod-range")
    options.serviceRanges = try ranges(serviceRange, "--service-range")
    options.hostDirectory = hostDirectory
    options.leftOut = Set(leaveOut)
    options.overrides = try set.map { assignment in
      guard let equals = assignment.firstIndex(of: "=") else {
        throw ValidationError("--set must be KEY=VALUE, not \(assignment.debugDescription)")
      }
      return (String(assignment[..<equals]), String(assignment[equals...].dropFirst()))
    }
    var settings = ServerSettings.hostDefaults
    try settings.override(options.overrides.map { (nil, $0.key, $0.value) })
    return options
  }
}
