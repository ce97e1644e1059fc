import ArgumentParser
import Foundation
import UserText

/// The flag and terminal handling that `log serve` and `fork` share.
struct ServingOptions: ParsableArguments {
  @Flag(help: "Serve Secret values. helm needs them, because it stores releases in Secrets.")
  var showSecrets: Bool = false

  /// The next step for a client that asks for redacted Secret values.
  func redactionAdvice(command: String) -> String {
    showSecrets
      ? "reading them needs the ClusterRole taffrail:history-secret-reader and permission to "
        + "get and list those Secrets, or a recording made with --secret-values"
      : "restart `taffrail \(command)` with --show-secrets"
  }

  /// Returns a task that ends on a stop signal, or when the terminal closes unless nohup is used.
  /// Call it before creating credentials, so that an early signal also removes them.
  static func stopSignal() async -> Task<Void, Never> {
    let stop = await Signals.listen()
    Signals.stopOnHangup()
    return Task { _ = await stop.value }
  }

  /// Prints a shell command that selects the kubeconfig.
  static func printExport(of kubeconfig: String) {
    print("export KUBECONFIG=\(ShellWord.quoted(kubeconfig))")
    fflush(nil)
  }
}
