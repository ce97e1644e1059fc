extension LocalPath {
  /// On a PersistentVolume: its directory does not exist until its claim has `createdCondition`.
  /// Volumes of earlier builds lack the annotation.
  package static let tracksCreationAnnotation: String = "taffrail.dev/tracks-creation"
  /// The condition by which a kubelet records on a claim that its directory was created.
  package static let createdCondition: String = "taffrail.dev/DirectoryCreated"
}
