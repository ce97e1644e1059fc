import ChildProcesses
import Foundation

/// A host's `/var/lib/kubelet`, which shows parts of the kubelet's directory through bind mounts.
///
/// Local volumes, keys and checkpoints are left out, so that another distribution's uninstaller
/// cannot delete them. A marker file records the owner while nothing is mounted, as after a reboot:
/// its first line is the kubelet's directory, and a second line `created` means that Taffrail
/// created the advertised root.
public struct AdvertisedRoot: Sendable, Hashable {
  /// A directory that cannot be mounted or unmounted.
  public struct Failure: Error, Sendable, CustomStringConvertible {
    public var description: String
  }

  public static let standardPath: String = "/var/lib/kubelet"
  /// The subdirectories that drivers and backup agents mount.
  public static let directories: [String] = [
    "pods", "plugins", "plugins_registry", "device-plugins", "pod-resources",
  ]

  public var kubeletDirectory: String
  public var path: String

  public init(kubeletDirectory: String, path: String = standardPath) {
    self.kubeletDirectory = kubeletDirectory
    self.path = path
  }

  /// Mounts each directory that is not mounted yet, with the mounts below it. Idempotent.
  ///
  /// - Throws: `Failure` if another kubelet uses the path, in which case nothing is changed.
  public func publish() throws {
    if let other = otherKubelet() { throw Failure(description: other.description) }
    let files = FileManager.default
    let isCreated = marker?.isCreated ?? !files.fileExists(atPath: path)
    try files.createDirectory(atPath: path, withIntermediateDirectories: true)
    let text = "\(kubeletDirectory)\n" + (isCreated ? "created\n" : "")
    // Rewriting it would fail on a full disk.
    if KernelFile.text(markerPath) != text {
      try AtomicFile.write(text, to: markerPath, mode: 0o644)
    }
    // For pods that mount a parent directory.
    try share(path)
    for name in Self.directories {
      let (source, target) = ("\(kubeletDirectory)/\(name)", "\(path)/\(name)")
      try files.createDirectory(atPath: source, withIntermediateDirectories: true)
      // The data directory's mode no longer protects the pods' Secrets.
      guard chmod(source, 0o750) == 0 else { throw failure("set the mode of", source) }
      try share(source)
      if shows(name), peerGroup(of: source) == peerGroup(of: target) { continue }
      guard MountTable.unmount(below: [target]) else { throw busy(target) }
      try files.createDirectory(atPath: target, withIntermediateDirectories: true)
      guard mount(source, target, nil, UInt(MS_BIND | MS_REC), nil) == 0 else {
        throw failure("mount", target)
      }
    }
  }

  /// Undoes `publish` without deleting any file but the marker. The mounts in the kubelet's own
  /// directory stay. Does nothing unless the path belongs to this kubelet.
  public func withdraw() throws {
    guard isOwned, !Self.isSameFile(path, kubeletDirectory) else { return }
    let targets = Self.directories.map { "\(path)/\($0)" }
    // Another kubelet may have taken the path over, with mounts below directories of its own.
    let mounted = targets.filter(MountTable.isMounted)
    guard MountTable.unmount(below: mounted) else { throw busy(path) }
    let (isCreated, isUnused) = (marker?.isCreated == true, otherKubelet() == nil)
    if isUnused { for target in targets { rmdir(target) } }
    unlink(markerPath)
    if isCreated, isUnused { rmdir(path) }
  }

  /// Whether `path` shows the kubelet's directories.
  public var isPublished: Bool { shows("pods") }

  var markerPath: String { "\(path)/.taffrail" }

  var marker: (owner: String, isCreated: Bool)? {
    let lines = KernelFile.text(markerPath).split(separator: "\n")
    return lines.first.map { (String($0), lines.dropFirst().contains("created")) }
  }

  /// Whether this kubelet has published here. The mounts outlive a deleted marker.
  var isOwned: Bool {
    guard let owner = marker?.owner else { return Self.directories.contains(where: shows) }
    return owner == kubeletDirectory || Self.isSameFile(owner, kubeletDirectory)
  }

  /// Whether the subdirectory `name` is the kubelet's.
  func shows(_ name: String) -> Bool {
    Self.isSameFile("\(kubeletDirectory)/\(name)", "\(path)/\(name)")
  }

  private static func isSameFile(_ first: String, _ second: String) -> Bool {
    var (one, other) = (stat(), stat())
    return stat(first, &one) == 0 && stat(second, &other) == 0
      && (one.st_dev, one.st_ino) == (other.st_dev, other.st_ino)
  }

  private func peerGroup(of directory: String) -> String? {
    MountEntry.current().containing(MountTable.realPath(directory))?.peerGroup
  }

  /// Makes the mount that holds `directory` shared, as systemd does with every mount at boot.
  private func share(_ directory: String) throws {
    guard let entry = MountEntry.current().containing(MountTable.realPath(directory)),
      entry.peerGroup == nil, mount(nil, entry.point, nil, UInt(MS_SHARED), nil) != 0
    else { return }
    throw failure("share the mount", entry.point)
  }

  private func failure(_ action: String, _ subject: String) -> Failure {
    Failure(description: "cannot \(action) \(subject): \(String(cString: strerror(errno)))")
  }

  private func busy(_ subject: String) -> Failure {
    Failure(description: "cannot unmount \(subject); unmount it and try again")
  }
}
