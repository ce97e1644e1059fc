import ChildProcesses
import Foundation

extension ClusterPKI {
  /// The files that all servers of a cluster share. Every other file in `pki/` is per host.
  public static let sharedFiles: [String] = [
    "ca.key", "ca.crt", "peer-ca.key", "peer-ca.crt", "front-proxy-ca.key", "front-proxy-ca.crt",
    "service-account.key",
  ]
}

extension HostFiles {
  /// Returns the layout of a server host: the CAs and this host's leaves only.
  public func pki(in home: TaffrailHome) -> ClusterPKI {
    var set = CertificateSet(
      directory: home.pkiFolder, lifetimeSeconds: cluster.settings.certificateLifetimeSeconds)
    let authority = set.addAuthority("ca", commonName: "taffrail-ca")
    let peerAuthority = set.addAuthority("peer-ca", commonName: "taffrail-peer-ca")
    let proxyAuthority = set.addAuthority("front-proxy-ca", commonName: "taffrail-front-proxy-ca")
    func addKubeconfig(_ path: String, user: String, _ credential: Credential) {
      set.addKubeconfig(
        path, cluster: cluster.name, user: user, server: "https://\(host.proxyAddress)",
        authority: authority.certificatePath, credential: credential)
    }
    var servers: [ClusterPKI.Server] = []
    if let id = host.serverID {
      // Every host's local proxy relays to this server, hence the loopback names.
      let names =
        [
          ["localhost", "127.0.0.1"], host.addresses.apiNames,
          [host.name, "\(cluster.kubernetesServiceAddress)"],
          CertificateProfile.kubernetesServiceNames, cluster.settings.customDomainNames,
        ].flatMap { $0 }
      servers.append(
        ClusterPKI.Server(
          id: id, api: set.add("server-\(id)-api", .apiServer(hosts: names), by: authority),
          peer: set.add("server-\(id)-peer", .peer(id: id), by: peerAuthority)))
    }
    var nodes: [ClusterPKI.Node] = []
    if host.runsNode {
      let enrollment = EnrollmentID(home: home)
      let client = CertificateProfile.node(name: host.name).carrying(enrollment)
      let serving = CertificateProfile.kubelet(of: host).carrying(enrollment)
      let node = ClusterPKI.Node(
        name: host.name, client: set.add("node-\(host.name)-client", client, by: authority),
        serving: set.add("node-\(host.name)-serving", serving, by: authority),
        kubeconfig: NodeCredentials(host: host, home: home).kubeconfig)
      addKubeconfig(node.kubeconfig, user: "system:node:\(host.name)", node.client)
      nodes.append(node)
    }
    let kubeletClient = set.add("kube-apiserver-kubelet-client", .kubeletClient, by: authority)
    let frontProxy = set.add("front-proxy", .frontProxy, by: proxyAuthority)
    let admin = set.add("admin", .admin, by: authority)
    addKubeconfig(home.kubeconfig, user: "kubernetes-admin", admin)
    return ClusterPKI(
      authority: authority.certificatePath, peerAuthority: peerAuthority.certificatePath,
      servers: servers, nodes: nodes, kubeletClient: kubeletClient,
      frontProxyAuthority: proxyAuthority.certificatePath, frontProxy: frontProxy, admin: admin,
      serviceAccountKeys: ServiceAccountKeys(folder: home.pkiFolder), kubeconfig: home.kubeconfig,
      hollowKubeconfig: home.kubeconfig, certificates: set)
  }

  /// Throws if `ClusterPKI.ensure` would generate a key that the other servers do not have.
  public func requireSharedKeys() throws {
    guard host.serverID != nil else {
      throw HomeError(path: home.path, message: "belongs to a worker; run this on a server host")
    }
    guard servers.count > 1 else { return }
    // A CA certificate is reissued from its key.
    for name in ClusterPKI.sharedFiles
    where name.hasSuffix(".key")
      && !FileManager.default.fileExists(atPath: "\(home.pkiFolder)/\(name)")
    {
      throw HomeError(
        path: "\(home.pkiFolder)/\(name)",
        message: "is missing; repeat `taffrail join --server`, which fetches it")
    }
  }
}

extension CertificateProfile {
  /// The serving certificate of a host's kubelet. It has no DNS name and no external address: a
  /// worker chooses those, and must not obtain a certificate for a name of the API servers.
  static func kubelet(of host: HostConfiguration) -> CertificateProfile {
    CertificateProfile(
      commonName: "system:node:\(host.name)", organization: "system:nodes",
      hosts: host.addresses.cluster,
      isServer: true)
  }
}
