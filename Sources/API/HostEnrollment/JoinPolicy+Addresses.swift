import ClusterConfiguration

extension JoinPolicy {
  /// Throws unless the host's secret permits a request that has no token.
  ///
  /// A server has the CA keys, so only its removal limits it. A worker gains no address but the one
  /// from which its request comes.
  func authorizeWithoutToken(_ request: JoinRequest, _ own: HostRecord?) throws(EnrollmentError) {
    guard let own, own.phase != .reserved else { throw .unknownHost(request) }
    guard own.host.serverID == nil else {
      let isFromPredecessor = cluster.map { $0.epoch > 0 && $0.id != request.clusterID ?? $0.id }
      if isMember(own) || own.phase != .started || isFromPredecessor == true { return }
      throw .tokenRequired(
        isServer: request.isServer, because: "this host's server is not a member")
    }
    let wanted = request.host.addresses
    if let added = wanted.external.first(where: { !own.host.addresses.external.contains($0) }) {
      throw .tokenRequired(
        isServer: request.isServer, because: "the external address \(added) is new")
    }
    for address in wanted.cluster
    where address != clientAddress && !own.heldAddresses.contains(address) {
      throw .tokenRequired(
        isServer: request.isServer, because: "the request does not come from \(address)")
    }
  }

  /// Returns the other hosts that are recorded at the address from which `host` sends its request.
  ///
  /// - Throws: If a worker would get a certificate for the recorded address of a server.
  func displaced(by host: HostConfiguration) throws(EnrollmentError) -> [HostRecord] {
    guard host.address == clientAddress else { return [] }
    let others = records.filter {
      $0.host.name != host.name && $0.heldAddresses.contains(host.address) && !isAbandoned($0)
    }
    if host.serverID == nil, let server = others.first(where: isMember) {
      throw EnrollmentError(
        409,
        "duplicate address: the cluster knows the server \(server.host.name) at \(host.address). If "
          + "its address has changed too, first run the command that `taffrail status` shows there")
    }
    return others
  }
}

extension EnrollmentError {
  /// Returns the rejection of a request that a join token would permit.
  public static func tokenRequired(isServer: Bool, because reason: String) -> EnrollmentError {
    EnrollmentError(
      401,
      "\(reason), so --token is required; run `taffrail token create"
        + "\(isServer ? " --server" : "")` on a server")
  }

  /// Returns the rejection of a request with neither a token nor a current host secret.
  public static func unknownHost(_ request: JoinRequest) -> EnrollmentError {
    tokenRequired(
      isServer: request.isServer, because: "the cluster does not know this host's enrollment")
  }
}
