import ClusterConfiguration
import HostEnrollment
import LocalCluster

/// `taffrail join`: adds this host to a cluster as a worker or a server.
public struct HostJoin: Sendable {
  /// Covers an election or a server that is still starting.
  private static let retrySeconds: Int = 30

  private let home: TaffrailHome
  private let options: HostOptions
  private let server: HostPort
  private let token: JoinToken
  private let isServer: Bool
  private let progress: ProgressReport

  public init(
    home: TaffrailHome, options: HostOptions, server: HostPort, token: JoinToken, isServer: Bool,
    progress: ProgressReport = ProgressReport()
  ) {
    self.home = home
    self.options = options
    self.server = server
    self.token = token
    self.isServer = isServer
    self.progress = progress
  }

  /// Parses `https://HOST[:PORT]`; the port defaults to 6443.
  public static func server(parsing url: String) -> HostPort? {
    guard url.hasPrefix("https://") else { return nil }
    let authority = url.dropFirst("https://".count).dropLast(url.hasSuffix("/") ? 1 : 0)
    return HostPort(authority) ?? HostPort("\(authority):\(HostConfiguration.Ports().api)")
  }

  /// Safe to repeat and to interrupt. A rejected join leaves no files behind.
  public func run() async throws {
    let machine = Machine.current
    let existing = try HostConfiguration.load(home: home)
    let host = try existing ?? options.resolve(on: machine)
    try await progress.step("Checking this host") {
      guard existing != nil else {
        return try Preflight.check(host, isServer: isServer, starts: options.starts, home: home)
      }
      let authority = try AtomicFile.read(home.authorityFile)
      guard authority == nil || authority.flatMap(JoinToken.pin) == token.pin else {
        throw OperationError(
          "this host already belongs to another cluster; run `taffrail reset` to leave it")
      }
      try options.checkRepeats(host, isServer: isServer)
    }
    let authority = try await progress.step("Verifying the CA of https://\(server)") {
      try await EnrollmentClient.discover(server, token: token)
    }
    let role = isServer ? "server" : "worker"
    try await progress.step("Joining as the \(role) \(host.name) at \(host.address)") {
      let client = EnrollmentClient(servers: [server], authority: authority)
      if existing == nil {
        try await enroll(host, routes: machine.routes, client)
      } else {
        try await repeatEnrollment(host, client)
      }
      // Makes the reservation permanent. If this fails, the first sync of `taffrail run` does it.
      _ = try? await client.send(ConfiguredHost(home: home).request(.status), retrySeconds: 5)
    }
    try await HostStart(host: ConfiguredHost(home: home), progress: progress)
      .run(starts: options.starts)
  }

  private func enroll(_ host: HostConfiguration, routes: [HostRoute], _ client: EnrollmentClient)
    async throws
  {
    let directory = try HostDirectory(locking: home)
    let secret = try directory.beginSetup()
    do {
      // The body of a public route is small, and routes to distant networks can be many.
      let nearest = routes.filter { $0.gateway == nil } + routes.filter { $0.gateway != nil }
      let response = try await client.join(
        request(host, secret: secret, routes: Array(nearest.prefix(500))),
        retrySeconds: Self.retrySeconds)
      try install(response, for: host, in: directory)
    } catch let error as EnrollmentError where error.code < 500 {
      try directory.remove()
      throw error
    } catch {
      // A server may hold a reservation for the host secret, so the secret stays.
      _ = try? directory.beginSetup()
      throw OperationError(
        "the join did not complete: \(error); repeat the command, or run `taffrail reset` to give up"
      )
    }
  }

  /// Refreshes the server list and a worker's certificates.
  private func repeatEnrollment(_ host: HostConfiguration, _ client: EnrollmentClient) async throws
  {
    let directory = try HostDirectory(locking: home)
    guard let secret = try AtomicFile.read(home.hostSecretFile) else {
      throw HomeError(
        path: home.hostSecretFile, message: "is missing; run `taffrail reset`, then join again")
    }
    let response = try await client.join(
      request(host, secret: secret, routes: []), retrySeconds: Self.retrySeconds)
    try install(response, for: host, in: directory)
  }

  private func request(_ host: HostConfiguration, secret: String, routes: [HostRoute]) throws
    -> JoinRequest
  {
    JoinRequest(
      token: token, hostSecret: secret, host: host, isServer: isServer, routes: routes,
      keys: isServer ? nil : try NodeCredentials(host: host, home: home).ensureKeys())
  }

  private func install(
    _ response: JoinResponse, for requested: HostConfiguration, in directory: HostDirectory
  ) throws {
    var host = requested
    host.serverID = response.serverID
    guard let clusterID = UInt64(response.clusterID, radix: 16), !response.view.servers.isEmpty,
      isServer ? host.serverID != nil : response.certificates != nil
    else { throw OperationError("the server's response is incomplete") }
    let configuration = try ClusterConfiguration(host: host, view: response.view, home: home)
    try home.replaceClusterIdentifier(by: clusterID)
    if isServer {
      for name in ClusterPKI.sharedFiles {
        let path = "\(home.pkiFolder)/\(name)"
        guard let text = response.sharedFiles?[name], try AtomicFile.read(path) == nil else {
          continue
        }
        try AtomicFile.write(text, to: path, mode: name.hasSuffix(".key") ? 0o600 : 0o644)
      }
      try ClusterPKI.ensure(configuration: configuration, home: home)
    } else if let certificates = response.certificates {
      try NodeCredentials(host: host, home: home).install(certificates, cluster: configuration.name)
    }
    try directory.commit(host, view: response.view)
  }
}
