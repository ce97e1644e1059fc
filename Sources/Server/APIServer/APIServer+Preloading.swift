import JSONDocument
import KubernetesRules
import KubernetesSchema

extension APIServer {
  /// Builds the type catalogue and the decoding and defaulting tables on another thread, so that
  /// this overlaps with opening the store. The first request would otherwise build them.
  public static func preloadSchemas() {
    Task.detached {
      let typeName = "io.k8s.api.core.v1.Namespace"
      var object: JSONValue = ["metadata": ["name": "default"]]
      _ = FieldValidation.normalize(&object, typeName: typeName)
      Defaulting.apply(to: &object, typeName: typeName)
    }
  }
}
