import Foundation

/// The reader of PEM text, which skips anything around and between the blocks. Pure.
enum PEMBlocks {
  /// Returns the DER bytes of each `CERTIFICATE` block that decodes.
  static func certificates(in pem: [UInt8]) -> [[UInt8]] {
    let isSpace: (UInt8) -> Bool = { $0 == 0x20 || $0 == 0x09 || $0 == 0x0D }
    var certificates: [[UInt8]] = []
    var base64: [UInt8]?
    for line in pem.split(separator: 0x0A) {
      // A byte order mark may precede the marker.
      let text = line.drop { $0 >= 0x80 }
      if text.starts(with: "-----BEGIN CERTIFICATE-----".utf8) {
        base64 = []
      } else if text.starts(with: "-----END CERTIFICATE-----".utf8) {
        if let der = base64.flatMap({ Data(base64Encoded: Data($0)) }) {
          certificates.append(Array(der))
        }
        base64 = nil
      } else {
        base64?.append(contentsOf: line.lazy.filter { !isSpace($0) })
      }
    }
    return certificates
  }
}
