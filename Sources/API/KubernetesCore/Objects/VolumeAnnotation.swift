/// The annotations by which a claim and its volume find each other, as upstream names them.
package enum VolumeAnnotation {
  /// On a claim: its binding is complete.
  package static let bindCompleted = "pv.kubernetes.io/bind-completed"
  /// On the side of a binding that the controller chose, not the user.
  package static let boundByController = "pv.kubernetes.io/bound-by-controller"
  /// On a volume: who made it for its claim.
  package static let provisionedBy = "pv.kubernetes.io/provisioned-by"
  /// On a claim: who is to make its volume.
  package static let provisioner = "volume.kubernetes.io/storage-provisioner"
  package static let betaProvisioner = "volume.beta.kubernetes.io/storage-provisioner"
  /// On a claim whose class waits for a consumer: the node of that.
  package static let selectedNode = "volume.kubernetes.io/selected-node"
  package static let betaClass = "volume.beta.kubernetes.io/storage-class"
  /// On a VolumeAttachment: the volume's name in a Node's `status.volumesAttached`.
  package static let attachedVolume: String = "taffrail.dev/volume"
  /// On a VolumeAttachment, as `true`: the API server allows one such attachment per volume.
  package static let exclusive: String = "taffrail.dev/exclusive"
}

package enum VolumeProvisioner {
  /// Of classes whose volumes are made by hand.
  package static let none = "kubernetes.io/no-provisioner"

  /// The drivers that took over what Kubernetes once did itself.
  private static let successors = [
    "aws-ebs": "ebs.csi.aws.com", "azure-disk": "disk.csi.azure.com",
    "azure-file": "file.csi.azure.com", "cinder": "cinder.csi.openstack.org",
    "gce-pd": "pd.csi.storage.gke.io", "portworx-volume": "pxd.portworx.com",
    "vsphere-volume": "csi.vsphere.vmware.com",
  ]

  /// Who makes the volumes of a class with this provisioner; nil: nobody.
  package static func maker(_ provisioner: String) -> String? {
    let own = "kubernetes.io/"
    return provisioner.hasPrefix(own)
      ? successors[String(provisioner.dropFirst(own.count))] : provisioner
  }
}
