import ChildProcesses
import ClusterConfiguration
import Foundation
import HostEnrollment
import TestSupport
import Testing

struct JoinPolicyTests {
  private static let now: Date = Date(timeIntervalSince1970: 1_800_000_000)
  private static let token: JoinToken = JoinToken(pin: String(repeating: "a", count: 64))
  private static let secret: String = String(repeating: "s", count: 64)

  private static func record(
    _ name: String, _ last: Int, id: Int? = nil, _ phase: HostRecord.Phase, age: Double = 0,
    san: [String] = []
  ) -> HostRecord {
    HostRecord(
      host: .init(name: name, address: "192.0.2.\(last)", serverID: id, alternativeNames: san),
      secret: String(repeating: name, count: 32), phase: phase, joined: now - age)
  }

  private static let records: [HostRecord] = [
    record("first", 1, id: 1, .started, san: ["192.0.2.100"]),
    record("worker", 2, .started),
    record("deleted", 3, .started),
    record("unstarted", 4, .configured, age: 9_999),
    record("joining", 5, id: 3, .reserved, age: 10),
    record("interrupted", 6, .reserved, age: 121),
    record("removed", 7, id: 2, .started),
  ]

  /// Returns `admitted`, the server ID and the released names, or else the error message.
  private func outcome(
    _ name: String, _ address: String, isServer: Bool = false, owner: String? = nil,
    routes: [HostRoute] = [], san: [String] = [], former: String? = nil
  ) throws -> String {
    let directory = try TemporaryDirectory()
    let host = HostConfiguration(name: name, address: address, alternativeNames: san)
    try AtomicFile.createFolder(directory.home.pkiFolder)
    let keys = try NodeCredentials(host: Self.records[0].host, home: directory.home).ensureKeys()
    var servers = ServerDirectory(object: nil)
    for server in Self.records.compactMap(\.host.server) { servers.insert(server) }
    let policy = JoinPolicy(
      configuration: try HostFiles(
        host: Self.records[0].host, view: .init(settings: "", servers: []), home: directory.home),
      records: Self.records, nodes: ["first", "worker", "foreign"], members: [1],
      directory: servers, now: Self.now)
    do {
      var request = JoinRequest(
        token: Self.token,
        hostSecret: owner.map { String(repeating: $0, count: 32) } ?? Self.secret,
        host: host, isServer: isServer, routes: routes, keys: keys)
      request.formerSecret = former.map { String(repeating: $0, count: 32) }
      let admission = try policy.admit(request)
      return
        "admitted \(admission.record.host.serverID ?? 0) \(admission.released.map(\.host.name))"
        + (admission.replaced.map { " replacing \($0.host.name)" } ?? "")
    } catch {
      return error.message
    }
  }

  @Test(arguments: [
    ("new", "192.0.2.50", "admitted 0 []"),
    ("worker", "192.0.2.50", "run `kubectl delete node worker`"),
    ("worker", "192.0.2.2", "duplicate name"),
    ("first", "192.0.2.50", "`taffrail cluster remove 1` and `kubectl delete node first`"),
    ("foreign", "192.0.2.50", "duplicate name"),
    ("unstarted", "192.0.2.4", "delete secret taffrail-host-unstarted"),
    ("joining", "192.0.2.50", "duplicate name"),
    ("deleted", "192.0.2.50", #"admitted 0 ["deleted"]"#),
    ("interrupted", "192.0.2.7", #"admitted 0 ["interrupted", "removed"]"#),
    ("new", "192.0.2.1", "duplicate address: host first"),
    ("new", "192.0.2.100", "duplicate address: host first"),
    ("new", "127.0.0.1", "cannot reach this one"),
    ("new", "127.0.0.9", "cannot reach this one"),
    ("new", "10.96.0.1", "service range 10.96.0.0/16 overlaps this host's address"),
    ("new", "0.0.0.0", "is invalid"),
    ("../New", "192.0.2.50", "is invalid"),
  ])
  func workerNamesAndAddresses(name: String, address: String, expected: String) throws {
    let outcome = try outcome(name, address)
    #expect(outcome.contains(expected), "\(outcome)")
  }

  @Test func serversGetUnusedIDsAndRepeatsAreIdempotent() throws {
    let cases: [(outcome: String, expected: String)] = [
      (try outcome("new", "192.0.2.50", isServer: true), "admitted 4 []"),
      (try outcome("new", "192.0.2.100", isServer: true), "admitted 4 []"),
      (try outcome("new", "192.0.2.50", isServer: true, san: ["192.0.2.2"]), "duplicate address"),
      (try outcome("other", "192.0.2.9", isServer: true, owner: "joining"), #"3 ["joining"]"#),
      (try outcome("worker", "192.0.2.2", owner: "worker"), "admitted 0 []"),
      (try outcome("worker", "192.0.2.60", owner: "worker"), "admitted 0 []"),
      (try outcome("worker", "192.0.2.1", owner: "worker"), "duplicate address: host first"),
      (try outcome("first", "192.0.2.60", isServer: true, owner: "first"), "admitted 1 []"),
      (try outcome("first", "192.0.2.2", owner: "worker"), "already joined as the worker"),
      (try outcome("worker", "192.0.2.2", isServer: true, owner: "worker"), "already joined"),
      (try outcome("removed", "192.0.2.7", isServer: true, owner: "removed"), "admitted 4 []"),
    ]
    for (outcome, expected) in cases { #expect(outcome.contains(expected), "\(outcome)") }
  }

  @Test func aMovedDiskTakesOverOnlyItsOwnNameAndRole() throws {
    let cases: [(outcome: String, expected: String)] = [
      (try outcome("worker", "192.0.2.60", former: "worker"), "admitted 0 [] replacing worker"),
      (try outcome("worker", "192.0.2.2", former: "worker"), "admitted 0 [] replacing worker"),
      (try outcome("first", "192.0.2.1", isServer: true, former: "first"), "4 [] replacing first"),
      (try outcome("worker", "192.0.2.1", former: "worker"), "duplicate address"),
      (try outcome("worker", "192.0.2.60", former: "deleted"), "duplicate name"),
      (try outcome("first", "192.0.2.60", former: "first"), "first is a server"),
    ]
    for (outcome, expected) in cases { #expect(outcome.contains(expected), "\(outcome)") }
  }

  @Test func withoutARecordOnlyItsCertificateKeepsAName() throws {
    let directory = try TemporaryDirectory()
    let (home, first) = (directory.home, Self.records[0].host)
    let files = try HostFiles(host: first, view: .init(settings: "", servers: []), home: home)
    try ClusterPKI.ensure(configuration: files, home: home)
    let worker = Self.records[1].host
    let keys = try NodeCredentials(host: worker, home: home).ensureKeys()
    var servers = ServerDirectory(object: nil)
    servers.insert(try #require(first.server))
    var policy = JoinPolicy(
      configuration: files, records: [], nodes: ["worker", "other"], members: [1],
      directory: servers, now: Self.now)
    let issued = try NodeCertificates(
      signing: keys, for: worker, home: home, enrollment: EnrollmentID(secret: Self.secret),
      lifetimeSeconds: 60)
    func outcome(_ name: String, secret: String = Self.secret) -> String {
      var request = JoinRequest(
        token: Self.token, hostSecret: secret, host: .init(name: name, address: worker.address),
        isServer: false, routes: [], keys: keys)
      request.certificate = issued.client
      do { return try policy.admit(request).record.host.name } catch { return error.message }
    }
    #expect(outcome("worker").hasPrefix("duplicate name"))
    policy.authority = issued.authority
    #expect(outcome("worker") == "worker")
    #expect(outcome("worker", secret: Self.secret + "x").hasPrefix("duplicate name"))
    #expect(outcome("other").hasPrefix("duplicate name"))
    #expect(outcome("first").contains("`taffrail cluster remove 1`"))
  }

  /// After a restore, `new` has ID 1 and the records of the old servers still name theirs.
  @Test func serversOfARestoredClusterReturnUnderNewIDs() throws {
    let directory = try TemporaryDirectory()
    let new = Self.record("new", 9, id: 1, .started)
    var servers = ServerDirectory(object: nil)
    servers.insert(try #require(new.host.server))
    var policy = JoinPolicy(
      configuration: try HostFiles(
        host: new.host, view: .init(settings: "", servers: []), home: directory.home),
      records: Self.records + [new], nodes: [], members: [1], directory: servers, now: Self.now)
    policy.cluster = ClusterIdentity(id: 2, epoch: 1)
    let old = ClusterIdentity(id: 1)
    for (record, expected) in [(Self.records[0], 2), (Self.records[6], 3), (Self.records[4], 4)] {
      let admitted = try policy.rejoin(record.host, from: old, record).record
      #expect(admitted.host.serverID == expected && admitted.phase == .configured)
      // A host that did not store the response gets the same ID again.
      #expect(try policy.rejoin(record.host, from: old, admitted).record == admitted)
    }
    var moved = Self.records[1].host
    moved.addresses.primary = "192.0.2.60"
    #expect(throws: EnrollmentError.self) { try policy.rejoin(moved, from: old, Self.records[1]) }
  }

  @Test(
    arguments: [
      ([1: 0, 2: 5, 3: -5], []), ([1: 0, 2: 1, 3: 17_000_000], [3]), ([1: 0, 2: -301], [2]),
      ([1: 0, 2: -9_000, 3: -9_001], [1]),
    ] as [([Int: Double], Set<Int>)])
  func theMinorityOfClocksIsSkewed(offsets: [Int: Double], expected: Set<Int>) {
    #expect(ServerClocks.skewed(offsets: offsets) == expected)
  }

  @Test(
    arguments: [
      ("10.244.3.0/24", nil, true), ("10.96.0.0/16", "192.0.2.1", true), ("10.0.0.0/8", nil, true),
      ("10.0.0.0/8", "192.0.2.1", false), ("0.0.0.0/1", nil, false), ("10.245.0.0/16", nil, false),
    ] as [(String, String?, Bool)])
  func overlappingRoutes(destination: String, gateway: String?, overlaps: Bool) throws {
    let route = HostRoute(destination: destination, device: "eth0", gateway: gateway)
    let outcome = try outcome("new", "192.0.2.50", routes: [route])
    #expect(outcome.contains(overlaps ? "overlaps this host's route" : "admitted"), "\(outcome)")
  }

  @Test(arguments: [("10.244.7.0/26", false), ("10.0.0.0/8", true), ("10.96.7.0/24", true)])
  func aPluginMayHaveRoutesInThePodRange(destination: String, overlaps: Bool) throws {
    let overlap = HostRoute.overlap(
      addresses: [], routes: [HostRoute(destination: destination, device: "vxlan.calico")],
      with: try .parse(settings: "disable: [network]", path: ""))
    #expect((overlap != nil) == overlaps)
  }

  @Test func tokensAreCheckedForSecretExpiryAndRole() {
    let other = JoinToken(pin: Self.token.pin ?? "")
    let cases: [(stored: TokenRecord?, isServer: Bool, code: Int)] = [
      (TokenRecord(token: Self.token, role: .worker, expiry: Self.now + 1), false, 200),
      (TokenRecord(token: Self.token, role: .server, expiry: nil), false, 200),
      (TokenRecord(token: Self.token, role: .server, expiry: nil), true, 200),
      (TokenRecord(token: Self.token, role: .worker, expiry: nil), true, 403),
      (TokenRecord(token: Self.token, role: .server, expiry: Self.now), false, 401),
      (TokenRecord(token: other, role: .server, expiry: nil), false, 401),
      (nil, false, 401),
    ]
    for (stored, isServer, expected) in cases {
      let request = JoinRequest(
        token: Self.token, hostSecret: Self.secret, host: Self.records[0].host, isServer: isServer,
        routes: [], keys: nil)
      var code = 200
      do {
        try JoinPolicy.authenticate(
          request, token: stored.flatMap { TokenRecord(object: $0.object) }, now: Self.now)
      } catch { code = error.code }
      #expect(code == expected)
    }
  }

  @Test(
    arguments: [(0, nil), (65, nil), (-60, nil), (-61, "61 s ahead of"), (305, "300 s behind")]
      as [(Double, String?)])
  func clockSkewAllowsForTheRoundTrip(serverOffset: Double, expected: String?) {
    let error = JoinPolicy.clockSkew(
      server: Self.now + serverOffset, sent: Self.now, received: Self.now + 5)
    #expect(expected.map { error?.contains($0) == true } ?? (error == nil), "\(error ?? "nil")")
  }

  @Test func endpointsFollowResponsiveServers() {
    let servers = Self.records.compactMap(\.host.server)
    var live = LiveServers()
    let responses: [Set<Int>] = [[1], [1, 2], [1, 2, 3], [1, 3], [1, 3], [1, 2, 3]]
    let counts = responses.map { live.observe(responsive: $0, servers: servers)?.addresses.count }
    #expect(counts == [nil, 2, 3, 3, 2, 3])
  }
}
