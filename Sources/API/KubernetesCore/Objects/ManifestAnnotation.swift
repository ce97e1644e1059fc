/// The annotation by which servers agree on the manifest file that holds an object.
package enum ManifestAnnotation {
  /// The modification time and name of the file that last applied the object.
  package static let source: String = "taffrail.dev/manifest"
}
