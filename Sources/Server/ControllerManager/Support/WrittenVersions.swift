import JSONDocument
import KubernetesClient
import KubernetesCore

/// The versions that a controller's own writes gave to objects, until its informer shows them. Pure.
///
/// Informers of different resources do not keep step. A controller whose status counts what is then
/// let go must not read the count from before its write beside objects from after it.
struct WrittenVersions: Sendable {
  private struct Written {
    var uid: String
    var revision: UInt64
  }

  private var written: [ObjectKey: Written] = [:]

  /// - Parameter object: as the server answered the write.
  mutating func wrote(_ object: JSONValue) {
    guard let revision = UInt64(object.meta.resourceVersion) else { return }
    written[object.key] = Written(uid: object.meta.uid, revision: revision)
  }

  /// Whether the last write to the object is known. If not, another controller may have written it
  /// just before this one took over: the server can tell.
  func knows(_ object: JSONValue) -> Bool { written[object.key]?.uid == object.meta.uid }

  /// Whether the informer shows an object from before the last write: the event of that is to come.
  func isOutdated(_ object: JSONValue) -> Bool {
    guard let last = written[object.key], last.uid == object.meta.uid,
      let revision = UInt64(object.meta.resourceVersion)
    else { return false }
    return revision < last.revision
  }

  mutating func forget(_ key: ObjectKey) { written[key] = nil }
}
