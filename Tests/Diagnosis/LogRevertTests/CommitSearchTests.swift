import ChangeOwners
import JSONDocument
import Keyspace
import Testing

@testable import GitHistory

struct CommitSearchTests {
  private static func service(_ app: String, name: String = "web") -> String {
    "{kind: Service, metadata: {name: \(name)}, spec: {selector: {app: \(app)}}}"
  }

  private static let claim: String = "{kind: PersistentVolumeClaim, metadata: {name: data}}"

  /// Returns commits with their index as the hash. The first element is the state before them.
  private static func commits(_ steps: [[String: String]], synced: Int = .max) -> [GitCommit] {
    var files = steps[0]
    return steps.enumerated().dropFirst().map { index, step in
      let edits = SourceEdit.all(
        in: step.sorted { $0.key < $1.key }.map { ($0.key, files[$0.key], $0.value) })
      files.merge(step) { $1 }
      return GitCommit(hash: String(index), isSynced: index <= synced, edits: edits)
    }
  }

  /// Searches for the selector of the Service `prod-web`, which went from `web` to `typo`.
  private static func origin(_ steps: [[String: String]], synced: Int = .max) throws -> String {
    let name = try #require(ManifestName(json("{'kind':'Service','metadata':{'name':'prod-web'}}")))
    let field = FieldEdit(path: ["spec", "selector", "app"], old: "web", new: "typo")
    return switch CommitSearch(commits(steps, synced: synced)).origin(of: field, in: name) {
    case .commits(let found): found.map(\.hash).joined(separator: " ")
    case .repaired(let commit): "repaired by \(commit.hash)"
    case .ambiguous(let found): "one of " + found.map(\.hash).joined(separator: " ")
    case .unknown: "unknown"
    }
  }

  @Test(arguments: [
    ([["a": service("web")], ["a": service("typo")], ["owners": "team: typo"]], "1"),
    ([["a": service("web")], ["a": service("www")], ["b": claim], ["a": service("typo")]], "3 1"),
    ([["a": service("web")], ["a": "", "b": service("web")], ["b": service("typo")]], "2"),
    (
      [
        ["a": service("web"), "b": service("web", name: "api")], ["a": service("typo")],
        ["b": service("typo", name: "api")],
      ], "1"
    ),
    (
      [
        ["values": "{app: web, n: 1}"], ["values": "{app: typo, n: 1}"],
        ["values": "{app: typo, n: 2}"],
      ], "1"
    ),
    ([["values": "{}"], ["values": "{app: typo}"]], "1"),
    (
      [["v": "{x: web, z: web}"], ["v": "{x: typo, z: web}"], ["v": "{x: typo, z: typo}"]],
      "one of 2 1"
    ),
    (
      [
        ["templates/a": "app: web\nx: {{ 1 }}"], ["templates/a": "app: typo\nx: {{ 1 }}"],
        ["templates/a": "app: typo\nx: {{ 2 }}"],
      ], "1"
    ),
    ([["values": "{n: 1}"], ["values": "{n: 2}"]], "unknown"),
    ([["v": "{n: 1}"], ["v": "{n: 2}"], ["v": "{n: 2, database: typo}"]], "unknown"),
  ])
  func theCommitThatSetAValueIsFoundOrNoneIsNamed(steps: [[String: String]], expected: String)
    throws
  {
    #expect(try Self.origin(steps) == expected)
  }

  @Test(arguments: [("wep", "2 1"), ("web", "repaired by 2")])
  func aLaterEditOfTheValueIsRevertedTooUnlessItIsTheRepair(value: String, expected: String) throws
  {
    let steps = ["web", "typo", value].map { ["a": Self.service($0)] }
    #expect(try Self.origin(steps, synced: 1) == expected)
  }

  @Test(arguments: [
    ([["a": service("web")], ["a": service("typo")], ["b": claim]], false),
    ([["a": service("web")], ["a": service("typo"), "b": claim]], true),
    ([["v": "{app: web}"], ["v": "{app: typo}"], ["v": "{app: typo, disk: true}"]], false),
    ([["v": "{app: web}"], ["v": "{app: typo, disk: true}"]], true),
    (
      [
        ["a": service("web"), "k": "resources: [a]"],
        ["a": service("typo"), "k": "resources: [a, db]"], ["db/claim": claim],
      ], true
    ),
  ])
  func aRevertDeletesTheClaimsThatItsCommitMayHaveAdded(steps: [[String: String]], isDeleted: Bool)
  {
    func service(_ app: String) -> JSONValue {
      json("{'kind':'Service','metadata':{'name':'web'},'spec':{'selector':{'app':'\(app)'}}}")
    }
    let claim = json("{'kind':'PersistentVolumeClaim','metadata':{'name':'data'}}")
    let commits = Self.commits(steps)
    let target = CommitSearch(commits).target(
      reverting: [commits[0]],
      in: [
        TargetObject(key: Key("services/a/web"), present: service("typo"), target: service("web")),
        TargetObject(key: Key("persistentvolumeclaims/a/data"), present: claim, target: nil),
      ])
    #expect(target.map(\.target) == [service("web"), isDeleted ? nil : claim])
  }

  @Test(arguments: [
    ("k.yaml", "resources: [a]", "resources: [a, b]", true),
    ("v.yaml", "disk: false", "disk: true", true),
    ("k.yaml", "namePrefix: a-", "namePrefix: b-", true),
    ("v.yaml", "tag: a", "tag: b", false), ("README.md", "a", "b c", false),
  ])
  func onlySomeEditsOfAnotherApplicationCanHaveAddedItsObjects(
    file: String, old: String, new: String, mayAdd: Bool
  ) {
    #expect(SourceEdit.all(in: [(file, old, new)]).contains(where: \.mayAddObjects) == mayAdd)
  }

  @Test(
    arguments: [
      (.own, "", claim, true), (.own, "", service("web"), false),
      (.shared, "value: pg15", "value: pg16", false),
      (.foreign, "value: pg15", "value: pg16", true),
      (.foreign, "image: {tag: a}", "image: {tag: b}", false),
      (.foreign, service("web"), service("www"), false),
      (
        .foreign, "{kind: Kustomization, metadata: {name: db}, spec: {path: a}}",
        "{kind: Kustomization, metadata: {name: db}, spec: {path: b}}", true
      ),
    ] as [(SourceEdit.Scope, String, String, Bool)])
  func theLessAFileWasRehearsedTheFewerEditsAreSafe(
    scope: SourceEdit.Scope, old: String, new: String, isUnsafe: Bool
  ) throws {
    let own = try #require(ManifestName(json("{'kind':'Service','metadata':{'name':'web'}}")))
    let edits = SourceEdit.all(in: [("a.yaml", old, new)])
    let found = edits.contains { $0.mayAffectOtherData(in: scope, besides: [own]) }
    #expect(found == isUnsafe)
  }

  @Test func aRepositoryIsTheSameOverEachProtocol() {
    let urls = [
      "https://git.test/team/apps", "git@git.test:team/apps.git",
      "ssh://git@Git.test:2222/team/apps.git/",
    ]
    #expect(Set(urls.map(GitClone.location)) == [["git.test", "team", "apps"]])
  }
}
