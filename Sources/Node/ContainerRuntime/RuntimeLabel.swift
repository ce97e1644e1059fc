/// Labels that tie what the runtime holds to pods: names shared with other tools.
public enum RuntimeLabel {
  public static let podName = "io.kubernetes.pod.name"
  public static let podNamespace = "io.kubernetes.pod.namespace"
  public static let podUID = "io.kubernetes.pod.uid"
  public static let containerName = "io.kubernetes.container.name"
  /// An annotation: the image as the pod names it.
  public static let wantedImage = "taffrail.dev/image"
  /// An annotation: the memory request in bytes when the container was created.
  public static let memoryRequest: String = "taffrail.dev/memory-request"
  /// An annotation: ids of the images that are volumes of the container, separated by commas.
  public static let volumeImages = "taffrail.dev/volume-images"
}
