import JSONDocument
import KubernetesCore
import KubernetesSchema

/// Checks an object's fields and drops the unknown ones. Subtrees shared with `stored` are skipped.
package typealias FieldDecoder = (_ object: inout JSONValue, _ stored: JSONValue?) throws(APIStatus)
  -> FieldValidation.Findings

extension Registry {
  /// Decodes a request body that shares subtrees with earlier ones, as its strategy chooses.
  package func decode(shared object: inout JSONValue, _ info: ResourceInfo, _ decoder: FieldDecoder)
    throws(APIStatus)
  {
    try info.strategy.decode(shared: &object, in: self, decoder)
  }
}
