import ChildProcesses
import Foundation
import HostEnrollment
import NodeSettings

/// The directory with each host's files, and the manifests to apply after the move.
///
/// A file that exists is kept, so a later import has the user's edits and the same tokens.
public struct HostDirectory: Sendable {
  public let path: String

  /// - Throws: If `path` exists and another user could have put a token there.
  public init(path: String) throws(ImportError) {
    var status = stat()
    guard !path.isEmpty,
      stat(path, &status) != 0
        || status.st_mode & S_IFMT == S_IFDIR && status.st_uid == geteuid()
          && status.st_mode & 0o022 == 0
    else {
      throw ImportError(
        "\(path) is not a directory that only you can write to; name another with --hosts")
    }
    self.path = path
  }

  /// Writes the missing files, and reports those that differ from what it would write.
  ///
  /// - Parameter validate: Checks the options file at a path as `init` and `join` do.
  public func write(_ cluster: inout ImportedCluster, validate: (String) throws -> Void = { _ in })
    throws
  {
    var files = cluster.manifests
    if let first = cluster.hosts.first {
      var tokens: [String: String] = [:]
      for name in first.tokens(first: first) {
        let known = cluster.hosts.lazy.compactMap {
          try? AtomicFile.read("\(path)/\($0.name)/\(name)")
        }
        tokens[name] = known.first ?? Secrets.generate() + "\n"
      }
      for host in cluster.hosts {
        files["\(host.name)/options.yaml"] = host.options(first: first)
        files["\(host.name)/kubelet.yaml"] = host.kubelet.text
        for name in host.tokens(first: first) { files["\(host.name)/\(name)"] = tokens[name] }
      }
    }
    var kept: [String] = []
    for (name, text) in files.sorted(by: { $0.key < $1.key }) {
      let file = "\(path)/\(name)"
      if access(file, F_OK) == 0 {
        if (try? AtomicFile.read(file)) != text { kept.append(file) }
        continue
      }
      for directory in [path, file.parentDirectory]
      where mkdir(directory, 0o700) != 0 && errno != EEXIST {
        throw ImportError(
          "cannot create \(directory): \(String(cString: strerror(errno))); name another with --hosts"
        )
      }
      try AtomicFile.write(text, to: file, mode: 0o600)
    }
    cluster.report.add(
      .actions, "kept-host-files", kept,
      "These files existed and were kept, although they differ from the source and from the "
        + "values above. To replace one, delete it and import again.")
    for (index, host) in cluster.hosts.enumerated() {
      let options = "\(path)/\(host.name)/options.yaml"
      try validate(options)
      do { try cluster.hosts[index].adopt(options: AtomicFile.read(options) ?? "{}") } catch {
        throw ImportError("cannot use \(options): \(error); correct or delete it")
      }
      cluster.kubelets[host.name] = try KubeletConfigurationFile(
        path: "\(path)/\(host.name)/kubelet.yaml")
    }
  }
}
