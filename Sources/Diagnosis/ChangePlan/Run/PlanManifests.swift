import ControlPlane
import Foundation
import JSONDocument
import KubernetesClient
import KubernetesCore
import KubernetesSchema
import LogHistory
import LogTools
import UserText

/// The objects of `taffrail plan -f`, read and applied as `kubectl apply` does.
public struct PlanManifests: Sendable {
  package struct Failure: Sendable {
    package var message: String
    /// Whether admission or validation rejected the object.
    var isDenial: Bool
  }

  private static let extensions: [String] = [".json", ".yaml", ".yml"]
  private static let writeOptions: [(String, String)] = [
    ("fieldManager", "kubectl-client-side-apply"), ("fieldValidation", "Strict"),
  ]

  private var manifests: [Manifest] = []
  /// One message for each part of a file that is ignored, as by kubectl.
  public private(set) var warnings: [String] = []

  /// - Parameter paths: Files, directories, or `-` for standard input.
  public init(paths: [String], isRecursive: Bool) throws {
    for path in try paths.flatMap({ try Self.files(at: $0, isRecursive: isRecursive) }) {
      let name = path == "-" ? "standard input" : path
      do {
        let bytes = try UserText.bytes(at: path == "-" ? "/dev/stdin" : path)
        let objects = try Manifest.parse(bytes) { warnings.append("\(name): \($0)") }
        manifests += objects
      } catch let error as ManifestError {
        throw Self.failure("\(name): \(error)")
      }
    }
    guard paths.isEmpty || !manifests.isEmpty else {
      throw Self.failure("no objects in \(paths.joined(separator: ", ")); check the paths of -f")
    }
  }

  /// Applies every object, also after a failure, and returns the failures.
  ///
  /// - Parameters:
  ///   - namespace: The value of `-n`, which an object's own namespace must match.
  ///   - settle: Gets the Namespaces or CRDs that were applied, before the objects that need them.
  package func apply(
    with client: HTTPSClient, namespace: String?, settle: ([JSONValue]) async -> Void
  ) async throws -> [Failure] {
    var resolver = ManifestResolver(client: client)
    var failures: [Failure] = []
    var unsettled: GroupVersionResource?
    var prerequisites: [JSONValue] = []
    for manifest in manifests {
      try Task.checkCancellation()
      if let previous = unsettled,
        (try? await resolver.resource(of: manifest))?.resource != previous
      {
        await settle(prerequisites)
        (resolver, unsettled, prerequisites) = (ManifestResolver(client: client), nil, [])
      }
      do {
        let (resource, isNamespaced) = try await resolver.resource(of: manifest)
        var object = manifest.object
        let own = object.meta.namespace
        if isNamespaced, let namespace, !own.isEmpty, own != namespace {
          throw ManifestError("its namespace \(own) differs from -n \(namespace); omit -n")
        }
        object.meta.namespace =
          isNamespaced ? (own.isEmpty ? client.configuration.namespace : own) : ""
        try await Self.apply(object, as: resource, with: client)
        if ["namespaces", "customresourcedefinitions"].contains(resource.resource) {
          unsettled = resource
          prerequisites.append(object)
        }
      } catch let status as APIStatus {
        failures.append(
          Failure(
            message: "\(manifest): \(RejectionText.withoutPatch(status.message))",
            isDenial: [403, 422].contains(status.code)))
      } catch let error as ManifestError {
        failures.append(Failure(message: "\(manifest): \(error)", isDenial: false))
      }
    }
    return failures
  }

  private static func apply(
    _ object: JSONValue, as resource: GroupVersionResource, with client: HTTPSClient
  ) async throws {
    let (namespace, name) = (object.meta.namespace, object.meta.name)
    let response: HTTPAnswer
    do {
      let live = try await client.get(resource, namespace: namespace, name: name)
      let type = Catalogue.shared.resource(resource).flatMap { Catalogue.shared.type($0.typeName) }
      let patch = ApplyPatch.patch(applying: object, to: live, type: type)
      guard patch != [:] else { return }
      response = try await client.raw(
        method: "PATCH",
        path: ResourcePath.path(
          of: resource, namespace: namespace, name: name, query: writeOptions),
        body: patch.serialized(),
        contentType: (type == nil ? PatchType.merge : .strategicMerge).rawValue)
    } catch let status as APIStatus where status.code == 404 {
      response = try await client.raw(
        method: "POST",
        path: ResourcePath.path(of: resource, namespace: namespace, query: writeOptions),
        body: ApplyPatch.annotated(object).serialized())
    }
    guard response.status >= 300 else { return }
    throw APIStatus(object: (try? JSONValue(parsing: response.body)) ?? [:], code: response.status)
      .redacted(for: resource)
  }

  private static func files(at path: String, isRecursive: Bool) throws -> [String] {
    guard !path.hasPrefix("http://"), !path.hasPrefix("https://") else {
      throw failure("-f takes no URL; download the file, or use `-- kubectl apply -f URL`")
    }
    var isDirectory: ObjCBool = false
    let manager = FileManager.default
    guard path != "-", manager.fileExists(atPath: path, isDirectory: &isDirectory),
      isDirectory.boolValue
    else { return [path] }
    guard
      let entries = try? isRecursive
        ? manager.subpathsOfDirectory(atPath: path) : manager.contentsOfDirectory(atPath: path)
    else { throw failure("cannot list \(path); check its permissions") }
    return entries.filter { extensions.contains(where: $0.hasSuffix) }.sorted()
      .map { "\(path)/\($0)" }
      .filter {
        !(manager.fileExists(atPath: $0, isDirectory: &isDirectory) && isDirectory.boolValue)
      }
  }

  private static func failure(_ message: String) -> LogToolError {
    LogToolError(TerminalText.escaped(message))
  }
}
