import Glibc
import KubernetesCore

/// The source and options of an NFS mount, checked so that `mount` cannot take them for anything
/// else.
struct NFSMount: Sendable, Hashable {
  /// Replaces `mountOptions` on a PersistentVolume.
  private static let optionsAnnotation: String = "volume.beta.kubernetes.io/mount-options"
  /// Options that make `mount` do something else, or return before the export is mounted.
  private static let deniedOptions: Set<String> = [
    "bind", "rbind", "move", "remount", "loop", "helper", "uhelper", "bg",
  ]

  /// `SERVER:PATH`, with an IPv6 address in brackets.
  let source: String
  let options: [String]
  let isReadOnly: Bool

  /// - Throws: `PodError` for an invalid server or path, or an option that is not allowed.
  init(_ request: VolumeRequest) throws(PodError) {
    let (volume, export) = (request.persistentVolume, Self.export(of: request))
    guard export.path.hasPrefix("/"), !export.path.utf8.contains(where: { $0 < 32 }) else {
      throw PodError(
        "FailedMount",
        "nfs.path \(export.path.debugDescription) must be absolute and have no control characters")
    }
    source = "\(try Self.host(export.server)):\(export.path)"
    let isReadOnly =
      export.readOnly == true || request.volume.persistentVolumeClaim.readOnly == true
    let listed = volume.metadata.annotation(Self.optionsAnnotation).map { [$0] }
    let entries: [String] = listed ?? volume.spec.mountOptions
    let given = entries.flatMap { $0.split(separator: ",") }.map(String.init)
    for option in given {
      let name = String(option.prefix { $0 != "=" })
      guard
        Self.deniedOptions.contains(name) || name.lowercased().hasPrefix("x-mount.")
          || option.utf8.contains(where: { $0 < 32 })
      else { continue }
      throw PodError(
        "FailedMount",
        "mount option \(option.debugDescription) is not allowed for nfs; remove it from the "
          + "PersistentVolume")
    }
    // The kubelet retries, and reports each failure. A later option overrides an earlier one.
    options =
      ["retry=0"] + (isReadOnly ? given.filter { $0 != "rw" && $0 != "ro" } + ["ro"] : given)
    self.isReadOnly = isReadOnly
  }

  static func export(of request: VolumeRequest) -> CoreV1.NFSVolumeSource {
    request.persistentVolume.isPresent ? request.persistentVolume.spec.nfs : request.volume.nfs
  }

  /// The arguments of `mount`.
  func arguments(target: String) -> [String] {
    ["-t", "nfs", "-o", options.joined(separator: ","), "--", source, target]
  }

  private static func host(_ server: String) throws(PodError) -> String {
    let isBracketed = server.hasPrefix("[") && server.hasSuffix("]")
    let bare = isBracketed ? String(server.dropFirst().dropLast()) : server
    var address = in6_addr()
    if !bare.utf8.contains(0), inet_pton(AF_INET6, bare, &address) == 1 { return "[\(bare)]" }
    let isName = server.allSatisfy {
      $0.isASCII && ($0.isLetter || $0.isNumber || "-._".contains($0))
    }
    guard isName, let first = server.first, first != "-", first != "." else {
      throw PodError(
        "FailedMount",
        "nfs.server \(server.debugDescription) is not a host name or an IP address; give a port "
          + "as the mount option port=N of a PersistentVolume")
    }
    return server
  }
}
