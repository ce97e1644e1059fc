import JSONDocument
import KubernetesCore

/// Rancher's provisioner, whose classes the built-in one serves unless the cluster runs it.
package enum RancherLocalPath {
  package static let provisioner: String = "rancher.io/local-path"
  private static let program: String = "local-path-provisioner"

  /// Whether a Deployment runs it under that name. Its Helm chart chooses another.
  package static func isRun(by deployment: JSONValue) -> Bool {
    AppsV1.Deployment(deployment).spec.template.spec.containers.contains { container in
      guard container.image.contains(program) || container.command.first == program else {
        return false
      }
      let words = (container.command + container.args).flatMap { $0.split(separator: "=") }
      let name =
        words.drop { $0 != "--provisioner-name" }.dropFirst().first.map(String.init)
        ?? container.env.first { $0.name == "PROVISIONER_NAME" }?.value
      return ["", provisioner].contains(name ?? "")
    }
  }
}
