import HTTPServing
import JSONDocument
import KubernetesRules
import NIOHTTP1

/// Serves the OpenAPI documents of built-in, custom and aggregated resources.
struct OpenAPIHandler: Sendable {
  let registry: Registry
  let aggregatedAPIs: AggregatedAPIs
  let aggregation: AggregationHandler

  func v2(_ request: PathRequest) -> HTTPResponse {
    openAPIv2(accept: request.accept).tagged(for: request.http.headers)
  }

  func v3Index(_ request: PathRequest) -> HTTPResponse {
    // kube-apiserver labels its index as text, although it is JSON.
    HTTPResponse(contentType: "text/plain; charset=utf-8", bytes: openAPIIndex())
      .tagged(for: request.http.headers)
  }

  func v3Document(_ request: PathRequest) async -> HTTPResponse {
    await openAPIPart(Array(request.segments.dropFirst(2)), request.http)
  }

  /// The protobuf form has had two names.
  private static let openAPIProtobuf = [
    "application/com.github.proto-openapi.spec.v2@v1.0+protobuf",
    "application/com.github.proto-openapi.spec.v2.v1.0+protobuf",
  ]

  private func openAPIv2Bytes(isProtobuf: Bool = false) -> [UInt8] {
    let name = isProtobuf ? "v2 in protobuf" : "v2"
    let encoding: OpenAPI.Encoding = isProtobuf ? .protobuf : .json
    let custom = registry.customResources.current()
    guard aggregatedAPIs.isEmpty else {
      return aggregatedAPIs.document(name, generation: custom.generation) { others in
        OpenAPI.v2(
          custom: custom.resources, aggregated: others.compactMap(\.openAPIv2), encoding: encoding)
      }
    }
    guard !custom.isEmpty else {
      return isProtobuf ? OpenAPIDocuments.shared.v2Protobuf : OpenAPIDocuments.shared.v2
    }
    return registry.customResources.document(name) {
      OpenAPI.v2(custom: $0.resources, encoding: encoding)
    }
  }

  /// Returns the index entry of one v3 document without building the index.
  private func indexEntry(_ path: [String]) -> JSONValue? {
    if path.count == 3, path[0] == "apis" {
      let (group, version) = (path[1], path[2])
      if let api = aggregatedAPIs.service(group: group, version: version),
        let entry = aggregatedAPIs.description(of: api)?.openAPIv3
      {
        return entry
      }
      let custom = registry.customResources.current().resources(group: group, version: version)
      if !custom.isEmpty { return OpenAPI.v3IndexEntry(of: custom, group: group, version: version) }
    }
    let builtIn = try? JSONValue(parsing: OpenAPIDocuments.shared.index)
    return builtIn?.at("paths", path.joined(separator: "/"))
  }

  private func openAPIIndex() -> [UInt8] {
    let own = ownOpenAPIIndex()
    let others = aggregatedAPIs.services.compactMap { api in
      aggregatedAPIs.description(of: api)?.openAPIv3.map { (api: api, entry: $0) }
    }
    guard !others.isEmpty, var index = try? JSONValue(parsing: own) else { return own }
    for (api, entry) in others {
      index.set(entry, at: "paths", OpenAPI.path(group: api.group, version: api.version))
    }
    return index.serialized()
  }

  private func ownOpenAPIIndex() -> [UInt8] {
    let builtIn = OpenAPIDocuments.shared.index
    guard !registry.customResources.current().isEmpty else { return builtIn }
    return registry.customResources.document("index") { custom in
      guard var index = try? JSONValue(parsing: builtIn) else { return builtIn }
      for (group, versions) in custom.groups {
        for version in versions {
          index.set(
            OpenAPI.v3IndexEntry(
              of: custom.resources(group: group, version: version), group: group,
              version: version), at: "paths", OpenAPI.path(group: group, version: version))
        }
      }
      return index.serialized()
    }
  }

  private func openAPIv2(accept: String?) -> HTTPResponse {
    let accepted = MediaType.list(accept ?? "").map(\.type)
    if accepted.isEmpty { return HTTPResponse(bytes: openAPIv2Bytes()) }
    for type in accepted {
      if Self.jsonTypes.contains(type) { return HTTPResponse(bytes: openAPIv2Bytes()) }
      if Self.openAPIProtobuf.contains(type) {
        return HTTPResponse(
          contentType: Self.openAPIProtobuf[1], bytes: openAPIv2Bytes(isProtobuf: true))
      }
    }
    return Self.nothing(.notAcceptable)
  }

  private static let jsonTypes = ["application/json", "application/*", "*/*"]

  /// Returns an error without a body, as kube-apiserver does on these paths.
  private static func nothing(_ status: HTTPResponseStatus) -> HTTPResponse {
    var response = HTTPResponse(status: status, bytes: [])
    response.headers = status == .notAcceptable ? ["Vary": "Accept"] : [:]
    return response
  }

  private static let openAPIv3Protobuf = [
    "application/com.github.proto-openapi.spec.v3@v1.0+protobuf",
    "application/com.github.proto-openapi.spec.v3.v1.0+protobuf",
  ]

  /// Returns one v3 document, or a redirect if the request names an outdated hash.
  private func openAPIPart(_ path: [String], _ request: APIRequest) async -> HTTPResponse {
    let accepted = MediaType.preferred(request.headers.first(name: "accept") ?? "").map(\.type)
    let type = accepted.first {
      Self.jsonTypes.contains($0) || Self.openAPIv3Protobuf.contains($0)
    }
    guard accepted.isEmpty || type != nil else { return Self.nothing(.notAcceptable) }
    let isProtobuf = type.map { Self.openAPIv3Protobuf.contains($0) } ?? false
    if let hash = request.query["hash"], !hash.isEmpty,
      let address = indexEntry(path)?["serverRelativeURL"]?.stringValue,
      !address.hasSuffix("?hash=\(hash)")
    {
      return Self.redirection(from: address)
    }
    if path.count == 3, path[0] == "apis",
      let document = await aggregation.openAPI(group: path[1], version: path[2])
    {
      guard isProtobuf, document.status == .ok, case .bytes(let bytes) = document.body else {
        return document.tagged(for: request.headers)
      }
      guard let converted = OpenAPI.protobufV3(bytes) else { return Self.nothing(.notAcceptable) }
      return Self.part(converted, isProtobuf: true).tagged(for: request.headers)
    }
    guard let document = openAPIPart(path, isProtobuf: isProtobuf) else {
      return Self.nothing(.notFound)
    }
    return Self.part(document, isProtobuf: isProtobuf).tagged(for: request.headers)
  }

  private static func part(_ document: [UInt8], isProtobuf: Bool) -> HTTPResponse {
    isProtobuf
      ? HTTPResponse(contentType: openAPIv3Protobuf[1], bytes: document)
      : HTTPResponse(bytes: document)
  }

  /// Redirects to the current document without a hash. With one, two servers of different builds
  /// could redirect a client back and forth.
  private static func redirection(from address: String) -> HTTPResponse {
    var response = HTTPResponse(status: .movedPermanently, bytes: [])
    response.headers.add(name: "Location", value: String(address.prefix { $0 != "?" }))
    response.headers.add(name: "Vary", value: "Accept")
    return response
  }

  private func openAPIPart(_ path: [String], isProtobuf: Bool) -> [UInt8]? {
    // Groups of custom resources have documents for their versions alone.
    let groups = registry.catalogue.groups.map(\.group)
    if let root = OpenAPI.rootDocument(path.joined(separator: "/"), groups: groups) {
      return isProtobuf ? OpenAPI.protobufV3(root) : root
    }
    let group: String
    let version: String
    if path[0] == "api", path.count == 2 {
      (group, version) = ("", path[1])
    } else if path[0] == "apis", path.count == 3 {
      (group, version) = (path[1], path[2])
    } else {
      return nil
    }
    let custom = registry.customResources.current().resources(group: group, version: version)
    guard !custom.isEmpty else {
      return OpenAPIDocuments.shared.document(
        group: group, version: version, isProtobuf: isProtobuf)
    }
    let name = "\(group)/\(version)" + (isProtobuf ? " in protobuf" : "")
    return registry.customResources.document(name) {
      OpenAPI.v3(
        custom: $0.resources(group: group, version: version),
        encoding: isProtobuf ? .protobuf : .json)
    }
  }
}
