import Dispatch
import Glibc
import KubernetesCore
import Logging
import Synchronization

/// Notices when another program, such as a firewall reload, deletes or flushes an nftables table.
///
/// It polls one chain that always has rules. A netlink query costs microseconds, whereas `nft list`
/// starts a process and may read the whole ruleset.
package final class FlushDetector: Sendable {
  private struct State {
    var expected: [IPFamily] = []
    var wasFlushed: Bool = false
  }

  /// A query can block. One queue serves all detectors in one wake-up.
  private static let queue: DispatchQueue = DispatchQueue(label: "taffrail.nftables")

  private let families: [IPFamily]
  private let table: String
  private let chain: String
  private let state: Mutex<State> = Mutex(State())

  /// Creates a detector for a chain that a table has in each of `families`.
  package init(families: [IPFamily] = [.ipv4], table: String, chain: String) {
    self.families = families
    self.table = table
    self.chain = chain
  }

  /// Records whether the table has been written and should exist.
  package func expectRules(_ isExpected: Bool) { expectRules(in: isExpected ? families : []) }

  /// Records the families in which the table has been written and should exist.
  func expectRules(in families: [IPFamily]) { state.withLock { $0.expected = families } }

  /// Returns whether a flush was detected since the last call.
  func takeFlush() -> Bool {
    state.withLock { state in
      defer { state.wasFlushed = false }
      return state.wasFlushed
    }
  }

  /// Calls `rewrite` once a second while the expected rules are missing, until cancelled.
  package func run(rewrite: () async -> Void) async {
    while await Tick.next(.seconds(1)) {
      let expected = state.withLock { $0.expected }
      guard !expected.isEmpty else { continue }
      let isFlushed = await withCheckedContinuation { result in
        Self.queue.async { result.resume(returning: expected.contains(where: self.isEmpty)) }
      }
      guard isFlushed else { continue }
      Logger(label: "taffrail.nftables")
        .notice("another program flushed the nftables table \(table); rewriting it")
      state.withLock { $0.wasFlushed = true }
      await rewrite()
    }
  }

  /// Whether the chain is absent or has no rules; false if the kernel cannot be queried.
  private func isEmpty(in family: IPFamily) -> Bool {
    // NETLINK_NETFILTER.
    let socket = Glibc.socket(AF_NETLINK, Int32(SOCK_RAW.rawValue | SOCK_CLOEXEC.rawValue), 12)
    guard socket >= 0 else { return false }
    defer { close(socket) }
    // NFT_MSG_GETRULE with NLM_F_DUMP, filtered by NFTA_RULE_TABLE and NFTA_RULE_CHAIN.
    let filter =
      Netlink.attribute(1, Array(table.utf8) + [0]) + Netlink.attribute(2, Array(chain.utf8) + [0])
    let rules = try? Netlink.ask(
      socket, family: family, type: 0x0A07, flags: 0x300, attributes: filter)
    return rules?.isEmpty ?? false
  }
}
