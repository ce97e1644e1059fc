import KubernetesCore

/// The configuration of a WireGuard device, without its private key.
struct WireGuardState: Sendable {
  struct Peer: Sendable, Hashable {
    /// `ADDRESS:PORT`; nil if there is none.
    var endpoint: String?
    var allowedRanges: Set<IPRange> = []
    /// The Unix time in seconds; 0 if there was none.
    var lastHandshake: Int = 0
    var sendsKeepalives: Bool = false
  }

  var publicKey: WireGuardKey?
  var port: Int = 0
  /// By public key in base64.
  var peers: [String: Peer] = [:]
}

extension WireGuardState {
  /// Parses the output of `wg show DEVICE dump` after its first field, which is the private key.
  init(dump: String) {
    let lines = dump.split(separator: "\n").map { $0.split(separator: "\t").map(String.init) }
    if let device = lines.first, device.count >= 2 {
      publicKey = WireGuardKey(device[0])
      port = Int(device[1]) ?? 0
    }
    for fields in lines.dropFirst() where fields.count >= 8 {
      peers[fields[0]] = Peer(
        endpoint: fields[2] == "(none)" ? nil : fields[2],
        allowedRanges: Set(fields[3].split(separator: ",").compactMap { IPRange(String($0)) }),
        lastHandshake: Int(fields[4]) ?? 0, sendsKeepalives: fields[7] != "off")
    }
  }
}
