extension ResourceInfo {
  /// Kinds whose deletion answers with the object instead of a `Status`.
  public var returnsDeletedObject: Bool { Self.returned.contains(groupResource) }

  private static let returned: Set<String> = [
    "pods", "podtemplates", "services", "serviceaccounts", "resourcequotas",
    "persistentvolumes", "persistentvolumeclaims", "csinodes.storage.k8s.io",
    "volumeattachments.storage.k8s.io", "deviceclasses.resource.k8s.io",
    "resourceclaims.resource.k8s.io", "resourceclaimtemplates.resource.k8s.io",
    "resourceslices.resource.k8s.io", "storageclasses.storage.k8s.io",
    "csidrivers.storage.k8s.io", "volumeattributesclasses.storage.k8s.io",
  ]
}
