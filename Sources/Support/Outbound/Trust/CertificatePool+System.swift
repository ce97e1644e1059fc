import Foundation
import UserText

extension CertificatePool {
  private static let systemFiles: [String] = [
    "/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt",
    "/etc/ssl/ca-bundle.pem", "/etc/pki/tls/cacert.pem",
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", "/etc/ssl/cert.pem",
  ]
  private static let systemDirectories: [String] = ["/etc/ssl/certs", "/etc/pki/tls/certs"]

  /// The system's CAs, read once per process from the places where Go looks.
  static let system: CertificatePool = CertificatePool(
    systemOf: ProcessInfo.processInfo.environment)

  /// `SSL_CERT_FILE` replaces the list of bundles, and `SSL_CERT_DIR` that of directories.
  init(systemOf environment: [String: String]) {
    self.init()
    let (file, path) = (environment["SSL_CERT_FILE"] ?? "", environment["SSL_CERT_DIR"] ?? "")
    let bundles = file.isEmpty ? Self.systemFiles : [file]
    let directories = path.isEmpty ? Self.systemDirectories : path.components(separatedBy: ":")
    var paths = bundles.filter(FileManager.default.isReadableFile).prefix(1)
    for directory in directories {
      let names = (try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []
      paths += names.map { "\(directory)/\($0)" }
    }
    // Most entries are links to the same few files.
    var seen: Set<[UInt]> = []
    for path in paths {
      var status = stat()
      guard stat(path, &status) == 0, status.st_mode & S_IFMT == S_IFREG,
        seen.insert([UInt(status.st_dev), UInt(status.st_ino)]).inserted,
        let pem = try? UserText.bytes(at: path)
      else { continue }
      add(pem: pem)
    }
  }
}
