/// The stored formats that each member reports it can read, and those that the data requires.
///
/// Reports are ordinary keys, so a build that predates them replicates them and reports nothing.
/// A new format may be written once `members(lacking:among:)` is empty.
public struct ClusterFeatures: Sendable, Hashable {
  /// Prefix of the keys through which servers coordinate. No API resource is stored under it.
  public static let prefix: Key = Key("cluster/")
  /// Lists the features in use. Writing it also raises the projection's version, so that builds
  /// that predate feature reports reject the data.
  public static let requiredKey: Key = Key("cluster/required-features")
  private static let reportPrefix: Key = Key("cluster/features/")

  /// Features by member ID. Reports restored from another cluster's backup count as empty.
  public var reports: [UInt64: Set<String>] = [:]
  /// Features that a build must support to serve this data.
  public var required: Set<String> = []

  public init() {}

  public init(reading state: any KeyspaceReader, clusterID: UInt64) {
    required = Set(Self.words(state.get(Self.requiredKey)?.value ?? []))
    for entry in state.entries(prefix: Self.reportPrefix) {
      guard let member = Self.member(of: entry.key) else { continue }
      let words = Self.words(entry.value)
      reports[member] = words.first == String(clusterID, radix: 16) ? Set(words.dropFirst()) : []
    }
  }

  /// Returns the members that have not reported `feature`.
  public func members(lacking feature: String, among members: [UInt64]) -> [UInt64] {
    members.filter { reports[$0]?.contains(feature) != true }
  }

  /// Returns the mutation that adds `feature` to the required features. It must be the first
  /// mutation of its transaction.
  public func requiring(_ feature: String) -> Mutation {
    Self.put(Self.requiredKey, words: required.union([feature]).sorted())
  }

  /// Returns the mutation by which `member` reports the features of its build.
  public static func report(_ features: Set<String>, member: UInt64, clusterID: UInt64) -> Mutation
  {
    put(reportKey(member), words: [String(clusterID, radix: 16)] + features.sorted())
  }

  public static func reportKey(_ member: UInt64) -> Key { Key("\(reportPrefix)\(member)") }

  /// Returns the member ID that ends a per-member key.
  public static func member(of key: Key) -> UInt64? {
    key.description.split(separator: "/").last.flatMap { UInt64($0) }
  }

  private static func words(_ value: [UInt8]) -> [String] {
    String(decoding: value, as: UTF8.self).split(separator: " ").map(String.init)
  }

  private static func put(_ key: Key, words: [String]) -> Mutation {
    .put(key: key, value: Array(words.joined(separator: " ").utf8), revisionOffset: nil)
  }
}
