import ChildProcesses
import ContainerRuntime
import Foundation
import JSONDocument
import KubernetesClient
import KubernetesCore
import PluginProtocols

/// Carries out the steps of `CSIVolumeState`: gathers a call's arguments, makes it, and keeps the
/// records on disk in step.
struct CSICalls: Sendable {
  /// An error after which the volume is as it was before the step.
  struct Rejection: Error, CustomStringConvertible {
    var description: String

    init(_ error: any Error) { description = PodError.message(of: error) }
  }

  private static let tokensKey: String = "csi.storage.k8s.io/serviceAccount.tokens"

  var records: CSIRecords
  var paths: KubeletPaths
  var client: any KubernetesClient
  var tokens: PodTokens

  /// Stages a volume. Returns whether the driver mounted something at the staging path.
  ///
  /// - Parameter isFirst: Whether the volume is known not to be staged.
  func stage(
    _ volume: CSIVolume, at staging: CSIRecord, _ driver: CSIDriverClient,
    _ specification: StorageV1.CSIDriverSpec, isFirst: Bool
  ) async throws -> Bool {
    let path = records.stagingPath(staging)
    var request = CSI_NodeStageVolumeRequest()
    request.volumeID = volume.id.handle
    request.stagingTargetPath = paths.advertised(path)
    request.volumeCapability = volume.capability(driver.capabilities)
    request.volumeContext = volume.attributes
    do {
      request.publishContext = try await publishContext(volume, specification)
      request.secrets = try await secrets(
        volume.persistentVolume.spec.csi.nodeStageSecretRef, field: "NodeStageSecretRef")
    } catch { throw Rejection(error) }
    try await OwnThread.value { try records.addStaging(staging) }
    do {
      let _: CSI_NodeStageVolumeResponse = try await driver.call(
        "NodeStageVolume", request, secrets: Array(request.secrets.values))
    } catch {
      guard error.isFinal, isFirst else { throw error }
      let isClean = await OwnThread.value { (try? records.removeStaging(staging)) != nil }
      if isClean { throw Rejection(error) }
      throw error
    }
    return await OwnThread.value { MountTable.isMounted(path) }
  }

  /// Publishes a volume and applies `fsGroup`.
  ///
  /// - Parameters:
  ///   - staging: Nil if the volume is not staged.
  ///   - progress: The target's state before the call.
  ///   - changingOwnership: Called before the walk over the volume's files.
  func publish(
    _ volume: CSIVolume, from staging: CSIRecord?, _ driver: CSIDriverClient,
    _ specification: StorageV1.CSIDriverSpec, progress: CSIVolumeState.Progress,
    changingOwnership: @Sendable () async -> Void
  ) async throws {
    let (target, isBlock) = (volume.target, volume.record.isBlock)
    let path = records.targetPath(target, isBlock: isBlock)
    var request = CSI_NodePublishVolumeRequest()
    request.volumeID = volume.id.handle
    request.targetPath = paths.advertised(path)
    request.stagingTargetPath = staging.map { paths.advertised(records.stagingPath($0)) } ?? ""
    request.volumeCapability = volume.capability(driver.capabilities)
    request.readonly = volume.isReadOnly
    request.volumeContext = volume.attributes
    if specification.podInfoOnMount == true {
      request.volumeContext.merge(volume.podInformation) { $1 }
    }
    var confidential: [String] = []
    do {
      request.publishContext = try await publishContext(volume, specification)
      request.secrets = try await secrets(volume.publishSecret, field: "NodePublishSecretRef")
      confidential = Array(request.secrets.values)
      if !specification.tokenRequests.isEmpty {
        let tokens = try await tokens(of: volume.pod, specification.tokenRequests)
        confidential += tokens.values.compactMap { $0["token"]?.stringValue }
        if specification.serviceAccountTokenInSecrets == true {
          request.secrets[Self.tokensKey] = JSONValue.object(tokens).text
        } else {
          request.volumeContext[Self.tokensKey] = JSONValue.object(tokens).text
        }
      }
      try await OwnThread.value { try records.prepare(target, isBlock: isBlock) }
    } catch { throw Rejection(error) }
    do {
      let _: CSI_NodePublishVolumeResponse = try await driver.call(
        "NodePublishVolume", request, secrets: confidential)
    } catch {
      guard error.isFinal, progress == .absent else { throw error }
      let isClean = await OwnThread.value {
        (try? records.removeTargetPath(target, isBlock: isBlock)) != nil
      }
      if isClean { throw Rejection(error) }
      throw error
    }
    // Inline volumes are small, and a republish may have replaced their files.
    if progress != .done || volume.record.isInline,
      let ownership = volume.ownership(specification, driver.capabilities)
    {
      await changingOwnership()
      do {
        try await OwnThread.value { try ownership.apply(to: path) }
      } catch {
        throw PodError("FailedMount", "applyFSGroup failed for vol \(volume.id.handle): \(error)")
      }
    }
    guard progress != .done else { return }
    try await OwnThread.value {
      try records.markPublished(target, isBlock: isBlock, advertised: paths.advertised(path))
    }
  }

  func unpublish(_ target: CSITarget, _ record: CSIRecord, _ driver: CSIDriverClient) async throws {
    var request = CSI_NodeUnpublishVolumeRequest()
    request.volumeID = record.volume.handle
    request.targetPath = paths.advertised(records.targetPath(target, isBlock: record.isBlock))
    try await OwnThread.value { try records.unmarkPublished(target, isBlock: record.isBlock) }
    let _: CSI_NodeUnpublishVolumeResponse = try await driver.call("NodeUnpublishVolume", request)
    do {
      try await OwnThread.value { try records.removeTargetPath(target, isBlock: record.isBlock) }
    } catch let error as FileProblem where [EBUSY, ENOTEMPTY].contains(error.code) {
      let state = error.code == EBUSY ? "is still mounted" : "still has files"
      throw PodError(
        "FailedUnmount",
        "CSI driver \(driver.name) reported success, but \(request.targetPath) \(state)")
    }
  }

  func unstage(_ record: CSIRecord, _ driver: CSIDriverClient) async throws {
    var request = CSI_NodeUnstageVolumeRequest()
    request.volumeID = record.volume.handle
    request.stagingTargetPath = paths.advertised(records.stagingPath(record))
    if driver.stages {
      let _: CSI_NodeUnstageVolumeResponse = try await driver.call("NodeUnstageVolume", request)
    }
    try await OwnThread.value { try records.removeStaging(record) }
  }

  func expand(
    _ volume: CSIVolume, from staging: CSIRecord?, to size: Quantity, _ driver: CSIDriverClient
  ) async throws {
    var request = CSI_NodeExpandVolumeRequest()
    request.volumeID = volume.id.handle
    request.volumePath = paths.advertised(
      records.targetPath(volume.target, isBlock: volume.record.isBlock))
    request.stagingTargetPath = staging.map { paths.advertised(records.stagingPath($0)) } ?? ""
    request.capacityRange.requiredBytes = size.value
    request.volumeCapability = volume.capability(driver.capabilities)
    request.secrets = try await secrets(
      volume.persistentVolume.spec.csi.nodeExpandSecretRef, field: "NodeExpandSecretRef")
    let _: CSI_NodeExpandVolumeResponse = try await driver.call(
      "NodeExpandVolume", request, secrets: Array(request.secrets.values))
  }

  /// Returns nil if the driver reports no statistics, or the call fails.
  func usage(of volume: CSIVolumeID, at path: String, _ driver: CSIDriverClient) async
    -> FilesystemUsage?
  {
    guard driver.capabilities.contains(.getVolumeStats) else { return nil }
    var request = CSI_NodeGetVolumeStatsRequest()
    request.volumeID = volume.handle
    request.volumePath = paths.advertised(path)
    guard
      let response: CSI_NodeGetVolumeStatsResponse = try? await driver.call(
        "NodeGetVolumeStats", request), !response.usage.isEmpty
    else { return nil }
    let bytes = response.usage.last { $0.unit == .bytes } ?? CSI_VolumeUsage()
    let inodes = response.usage.last { $0.unit == .inodes } ?? CSI_VolumeUsage()
    return FilesystemUsage(
      availableBytes: UInt64(clamping: bytes.available),
      capacityBytes: UInt64(clamping: bytes.total), inodesFree: UInt64(clamping: inodes.available),
      inodes: UInt64(clamping: inodes.total), usedBytes: UInt64(clamping: bytes.used),
      inodesUsed: UInt64(clamping: inodes.used))
  }

  private func publishContext(_ volume: CSIVolume, _ specification: StorageV1.CSIDriverSpec)
    async throws -> [String: String]
  {
    guard volume.needsAttachment(specification) else { return [:] }
    let name = volume.id.attachmentName(node: records.nodeName)
    let attachment = StorageV1.VolumeAttachment(
      try await client.get(.volumeAttachments, namespace: nil, name: name))
    guard attachment.status.attached == true else {
      throw PodError("FailedMount", "volume attachment \(name) is not attached")
    }
    guard !attachment.metadata.isBeingDeleted else {
      throw PodError("FailedMount", "volume attachment \(name) is being deleted")
    }
    return attachment.status.attachmentMetadata.dictionary
  }

  private func secrets(_ reference: CoreV1.SecretReference, field: String) async throws
    -> [String: String]
  {
    guard reference.isPresent else { return [:] }
    do {
      let secret = try await client.get(
        .secrets, namespace: reference.namespace, name: reference.name)
      return CoreV1.Secret(secret).data.dictionary.mapValues {
        String(decoding: Data(base64Encoded: $0) ?? Data(), as: UTF8.self)
      }
    } catch {
      throw PodError(
        "FailedMount",
        "fetching \(field) \(reference.namespace)/\(reference.name) failed: "
          + PodError.message(of: error))
    }
  }

  /// Returns a TokenRequest status for each audience.
  private func tokens(of pod: CoreV1.Pod, _ requests: [StorageV1.TokenRequest]) async throws
    -> JSONObject
  {
    var result = JSONObject()
    for request in requests.sorted(by: { $0.audience < $1.audience }) {
      let token = try await tokens.tokenWithExpiry(
        PodTokens.Request(
          namespace: pod.metadata.namespace, account: pod.spec.serviceAccountName,
          pod: pod.metadata.name, uid: pod.metadata.uid, audience: request.audience,
          expirationSeconds: request.expirationSeconds ?? 3_600))
      result[request.audience] = [
        "token": .string(token.text), "expirationTimestamp": .string(token.expiry.rfc3339()),
      ]
    }
    return result
  }
}
