/// The contract by which a node's DNS server reports to the node's nftables rules that it is alive.
///
/// The server sends datagrams from its port to itself, and a rule turns them into a set element
/// with a timeout. The lease therefore expires without the help of any process.
public enum DNSLease {
  /// The raw value is the payload size in bytes, which is too short for a DNS message.
  public enum Message: Int, Sendable {
    case renew = 1
    case release = 2
  }

  public static let renewalMilliseconds: Int64 = 250
  public static let durationMilliseconds: Int64 = 1_000
}
