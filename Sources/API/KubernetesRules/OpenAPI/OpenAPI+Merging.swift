import JSONDocument

extension OpenAPI {
  /// Returns the paths and schemas that aggregated API servers add to the v2 document.
  ///
  /// A schema whose name is taken is assumed equal: shared types are those of the API machinery.
  static func fragment(
    aggregating documents: [JSONValue], into own: [Fragment], _ encoding: Encoding
  )
    -> Fragment
  {
    var taken = Set(own.lazy.flatMap(\.names))
    var paths: JSONObject = [:]
    var schemas: JSONObject = [:]
    for document in documents {
      // Other paths, such as /healthz, are not proxied.
      for (path, item) in document["paths"]?.objectValue ?? [:]
      where path.hasPrefix("/apis/") && taken.insert(path).inserted {
        paths[path] = item
      }
      for (name, schema) in document["definitions"]?.objectValue ?? [:]
      where taken.insert(name).inserted {
        schemas[name] = schema
      }
    }
    return Fragment(paths: paths, schemas: schemas, .v2, encoding)
  }
}
