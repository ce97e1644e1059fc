import APIRegistry
import JSONDocument
import KubernetesCore

/// Sets the default IngressClass on an Ingress that names none.
final class DefaultIngressClassPlugin: MutatingAdmission {
  let name: String = "DefaultIngressClass"

  private let classes: DefaultClasses = DefaultClasses(
    "ingressclasses", group: "networking.k8s.io",
    annotations: ["ingressclass.kubernetes.io/is-default-class"])

  func mutates(_ target: AdmissionTarget) -> Bool {
    target.matches(.create, "ingresses.networking.k8s.io")
  }

  func mutate(_ ingress: inout JSONValue, _ request: AdmissionRequest) {
    guard ingress.at("spec", "ingressClassName")?.isNull ?? true,
      ingress.meta.annotations["kubernetes.io/ingress.class"] == nil,
      let name = classes.name(in: request.cluster)
    else { return }
    ingress.set(.string(name), at: "spec", "ingressClassName")
  }
}
