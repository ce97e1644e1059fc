import GRPCCore

extension ContainerRuntimeClient {
  /// The longest that an image may take: large ones over slow lines take an hour. The runtime
  /// itself gives up when nothing arrives any more.
  static let pullTimeout = Duration.seconds(2 * 3600)

  public func imageStatus(_ image: String) async throws(ContainerRuntimeError) -> Image? {
    try await idempotent("ImageStatus") {
      var request = Runtime_V1_ImageStatusRequest()
      request.image.image = image
      let answer = try await images.imageStatus(request, options: options())
      return answer.hasImage ? answer.image : nil
    }
  }

  public func listImages() async throws(ContainerRuntimeError) -> [Image] {
    try await idempotent("ListImages") {
      try await images.listImages(.init(), options: options()).images
    }
  }

  public func pullImage(
    _ image: String, credentials: RegistryLogin?, sandbox: PodSandboxConfig
  ) async throws(ContainerRuntimeError) -> String {
    let reference = try await call("PullImage") {
      var request = Runtime_V1_PullImageRequest()
      request.image.image = image
      if let credentials { request.auth = credentials }
      request.sandboxConfig = sandbox
      return try await images.pullImage(request, options: options(Self.pullTimeout)).imageRef
    }
    // cri-dockerd returns REPOSITORY@DIGEST in place of the ID.
    guard reference.contains("@") else { return reference }
    return (try? await imageStatus(reference))?.id ?? reference
  }

  public func removeImage(_ id: String) async throws(ContainerRuntimeError) {
    try await idempotent("RemoveImage") {
      var request = Runtime_V1_RemoveImageRequest()
      request.image.image = id
      _ = try await images.removeImage(request, options: options())
    }
  }

  public func imageFolder() async throws(ContainerRuntimeError) -> String? {
    try await idempotent("ImageFsInfo") {
      let answer = try await images.imageFsInfo(.init(), options: options())
      return answer.imageFilesystems.first?.fsID.mountpoint
    }
  }
}
