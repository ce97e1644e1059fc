import JSONDocument

/// What the provisioner of local folders and the agents of nodes agree on.
package enum LocalPath {
  package static let provisioner = "taffrail.dev/local-path"
  package static let className = "local-path"
  /// Keeps a volume until its node has been told to remove the folder.
  package static let finalizer = "taffrail.dev/local-path"
  /// On a node: the folder in which its agent makes and removes those of volumes.
  package static let directoryAnnotation = "taffrail.dev/volumes-directory"
  /// On a node, followed by a volume's name: its folder is to be removed, which the agent confirms
  /// by taking the annotation away.
  package static let removalPrefix = "remove-volume.taffrail.dev/"
  /// Nodes that run nothing have no folders either.
  package static let hollowLabel = "taffrail.dev/hollow"

  /// The names of volumes, without anything that could lead out of a folder.
  package static func isVolumeName(_ name: String) -> Bool {
    name.hasPrefix("pvc-") && name.count <= 63
      && name.utf8.allSatisfy {
        UInt8(ascii: "a")...UInt8(ascii: "z") ~= $0 || UInt8(ascii: "0")...UInt8(ascii: "9") ~= $0
          || $0 == UInt8(ascii: "-")
      }
  }

  /// The volumes whose folders a node is to remove.
  package static func removals(of node: JSONValue) -> [String] {
    node.meta.annotations.dictionary.keys.filter { $0.hasPrefix(removalPrefix) }
      .map { String($0.dropFirst(removalPrefix.count)) }.filter(isVolumeName).sorted()
  }
}
