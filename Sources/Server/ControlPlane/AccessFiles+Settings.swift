import APIServer
import ClusterConfiguration
import KubernetesClient

extension AccessFiles {
  /// Resolves the paths in the settings against the data directory.
  init(_ settings: ServerSettings, home: TaffrailHome, areRequired: Bool) {
    func resolve(_ path: String) -> String { path.isEmpty ? "" : home.resolve(path) }
    self.init()
    self.areRequired = areRequired
    authenticationConfigPath = resolve(settings.authenticationConfig)
    let section = settings.audit
    guard section.isEnabled else { return }
    var configuration = AuditConfiguration(policyPath: resolve(section.policyFile))
    if !section.logPath.isEmpty || section.webhookConfigFile.isEmpty {
      let path = section.logPath.isEmpty ? AuditSettings.defaultLogPath : section.logPath
      configuration.log = AuditConfiguration.Log(
        path: path == "-" ? path : resolve(path), maximumBytes: section.maximumBytes,
        maximumBackups: section.maximumBackups, maximumAgeSeconds: section.maximumAgeSeconds)
    }
    if !section.webhookConfigFile.isEmpty {
      let path = resolve(section.webhookConfigFile)
      configuration.webhook = AuditConfiguration.Webhook(path: path) {
        try Self.endpoint(kubeconfig: path)
      }
    }
    audit = configuration
  }

  private static func endpoint(kubeconfig path: String) throws -> AuditConfiguration.Endpoint {
    let kubeconfig = try KubeConfiguration.parse(ConfigurationText.read(path), path: path)
    guard !kubeconfig.usesCredentialPlugin else {
      throw KubeConfigurationError(
        "exec is not supported for the audit webhook; use a client certificate, token or tokenFile")
    }
    guard (kubeconfig.clientCertificate == nil) == (kubeconfig.clientKey == nil) else {
      throw KubeConfigurationError("only one of client-certificate and client-key is set; set both")
    }
    var endpoint = AuditConfiguration.Endpoint(url: kubeconfig.server)
    endpoint.serverName = kubeconfig.tlsServerName
    endpoint.proxy = kubeconfig.proxy
    endpoint.certificateAuthority = kubeconfig.certificateAuthority ?? []
    endpoint.skipsVerification = kubeconfig.skipsVerification
    endpoint.clientCertificate = kubeconfig.clientCertificate ?? []
    endpoint.clientKey = kubeconfig.clientKey ?? []
    endpoint.headers = kubeconfig.identityHeaders
    return endpoint
  }
}

extension ServerSettings {
  /// Returns one message for each authentication or audit file that this machine cannot use.
  public func accessFileErrors(in home: TaffrailHome) -> [String] {
    AccessFiles(self, home: home, areRequired: true)
      .errors(serviceAccountIssuers: acceptedServiceAccountIssuers)
  }
}
