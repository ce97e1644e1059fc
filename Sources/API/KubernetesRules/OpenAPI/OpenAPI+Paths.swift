import JSONDocument
import KubernetesCore
import KubernetesSchema

extension OpenAPI {
  /// The operations of resources. kubectl looks at the parameters of `patch` to learn whether the
  /// server checks fields and has dry runs; who makes a client from the document names its methods by
  /// the operations' identifiers.
  struct Paths {
    let dialect: Dialect
    let catalogue: Catalogue
    /// Schemas of custom resources by group, version and kind.
    var custom: [String: String] = [:]

    /// What stands at one path.
    struct Target {
      var resource: ResourceInfo
      var subresource: SubresourceInfo?
      var hasName = false
      /// Whether it is the objects of all namespaces.
      var isEverywhere = false
      /// Whether the path goes on behind a proxy.
      var hasRest = false

      var isNamespaced: Bool { resource.namespaced && !isEverywhere }
      /// Whether requests are for whoever is behind it: what they ask for is options, no object.
      var isConnect: Bool {
        resource.custom == nil && subresource?.kind.hasSuffix("Options") == true
      }
      var isLog: Bool { subresource?.name == "log" }

      var group: String { subresource?.group ?? resource.group }
      var version: String { subresource?.version ?? resource.version }
      var kind: String { subresource?.kind ?? resource.kind }
    }

    private typealias Method = (method: String, action: String, verb: String)

    private static let ofCollections: [Method] = [
      ("get", "list", "list"), ("post", "post", "create"),
      ("delete", "deletecollection", "deletecollection"),
    ]
    private static let ofObjects: [Method] = [
      ("get", "get", "get"), ("put", "put", "update"), ("patch", "patch", "patch"),
      ("delete", "delete", "delete"),
    ]
    private static let ofSubresources: [Method] = ofObjects + [("post", "post", "create")]
    /// A proxy passes these on as well.
    private static let ofProxies: [Method] =
      ofSubresources + [("head", "get", "get"), ("options", "get", "get")]

    func all(of resources: [ResourceInfo]) -> JSONObject {
      var paths: JSONObject = [:]
      func add(_ path: String, _ target: Target, _ methods: [Method]) {
        let verbs = target.subresource?.verbs ?? target.resource.verbs
        let present = methods.filter { verbs.contains($0.verb) }
        guard !present.isEmpty else { return }
        var item: JSONObject = [:]
        for (method, action, _) in present {
          item[method] = operation(
            target, method: method, action: target.isConnect ? "connect" : action)
        }
        item["parameters"] = .array(parameters(of: target))
        paths[path] = .object(item)
      }
      for resource in resources {
        let root = "/\(OpenAPI.path(group: resource.group, version: resource.version))/"
        let collection =
          root + (resource.namespaced ? "namespaces/{namespace}/" : "") + resource.resource
        add(collection, Target(resource: resource), Self.ofCollections)
        add(collection + "/{name}", Target(resource: resource, hasName: true), Self.ofObjects)
        if resource.namespaced {
          add(
            root + resource.resource, Target(resource: resource, isEverywhere: true),
            [("get", "list", "list")])
        }
        for subresource in resource.subresources {
          var target = Target(resource: resource, subresource: subresource, hasName: true)
          let path = "\(collection)/{name}/\(subresource.name)"
          guard subresource.name == "proxy" else {
            add(path, target, Self.ofSubresources)
            continue
          }
          add(path, target, Self.ofProxies)
          target.hasRest = true
          add(path + "/{path}", target, Self.ofProxies)
        }
      }
      return paths
    }
  }
}
