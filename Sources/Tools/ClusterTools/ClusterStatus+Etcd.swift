import JSONDocument

extension ClusterStatus {
  /// The `etcd` objects that the servers report; none on the built-in store.
  private var etcd: [JSONValue] { replicas.compactMap { $0.answer?["etcd"] } }

  /// Whether the servers that responded run on etcd.
  public var usesEtcd: Bool { !etcd.isEmpty }

  /// A line about the etcd in use.
  public var etcdSummary: String? {
    guard let etcd = leader?.answer?["etcd"] ?? etcd.first else { return nil }
    func text(_ key: String) -> String { etcd[key]?.stringValue ?? "-" }
    func size(_ key: String) -> String { Self.size(etcd[key]?.intValue ?? 0) }
    guard !text("version").isEmpty else {
      return "etcd at \(text("endpoint")), prefix \(text("prefix")): version and size unknown"
    }
    return "etcd \(text("version")) at \(text("endpoint")), prefix \(text("prefix")): "
      + "\(size("usedBytes")) in use of \(size("databaseBytes")); `etcdctl endpoint status "
      + "--cluster` shows its members"
  }

  var etcdNotes: [String] {
    func distinct(_ key: String) -> [String] {
      Set(etcd.flatMap { $0[key]?.arrayValue ?? [] }.compactMap(\.stringValue)).sorted()
    }
    let errors = distinct("errors").map { "etcd reports: \($0); see `etcdctl alarm list`" }
    return errors + distinct("warnings")
      + replicas.filter { $0.role == "disconnected" }.map {
        "server \($0.id) cannot read from etcd; check `etcdctl endpoint health --cluster`"
      }
  }
}
