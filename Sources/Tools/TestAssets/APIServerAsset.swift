import APIServer
import ControlPlane
import KubernetesClient
import Logging

/// The `kube-apiserver` of the test assets: a standalone server configured by upstream's flags.
public enum APIServerAsset {
  static let help: String = ProgramFlags.help(
    "Taffrail in place of kube-apiserver, for envtest. \(APIServerFlags.controllersVariable) "
      + "selects controllers to run.", supported: APIServerFlags.supported)

  /// Returns the server that `arguments` describe, ready to be started.
  public static func server(arguments: [String], environment: [String: String]) async throws
    -> StandaloneServer
  {
    APIServer.preloadSchemas()
    let flags = try APIServerFlags(arguments, environment: environment)
    var logger = Logger(label: "taffrail.test-assets")
    logger.logLevel = flags.logLevel
    var server = StandaloneServer(
      dataDirectory: try await EtcdAsset.dataDirectory(at: flags.etcdURL), host: flags.host,
      port: flags.port, logger: logger)
    server.settings = flags.settings
    server.configure = { flags.apply(to: &$0) }
    return server
  }
}
