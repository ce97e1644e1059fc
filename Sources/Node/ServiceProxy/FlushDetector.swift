import ChildProcesses
import Glibc
import Logging
import Synchronization

/// Notices when another program, such as a firewall reload, deletes or flushes an nftables table.
///
/// It polls one chain that always has rules. A netlink query costs microseconds, whereas `nft list`
/// starts a process and may read the whole ruleset.
package final class FlushDetector: Sendable {
  private struct State {
    var expectsRules: Bool = false
    var wasFlushed: Bool = false
  }

  private let table: String
  private let chain: String
  private let state: Mutex<State> = Mutex(State())

  /// Creates a detector for a chain of a table in the `ip` family.
  package init(table: String, chain: String) {
    self.table = table
    self.chain = chain
  }

  /// Records whether the table has been written and should exist.
  package func expectRules(_ isExpected: Bool) { state.withLock { $0.expectsRules = isExpected } }

  /// Returns whether a flush was detected since the last call.
  func takeFlush() -> Bool {
    state.withLock { state in
      defer { state.wasFlushed = false }
      return state.wasFlushed
    }
  }

  /// Calls `rewrite` once a second while the expected rules are missing, until cancelled.
  package func run(rewrite: () async -> Void) async {
    while (try? await Task.sleep(for: .seconds(1))) != nil {
      guard state.withLock({ $0.expectsRules }), await OwnThread.value({ self.isEmpty() }) else {
        continue
      }
      Logger(label: "taffrail.nftables")
        .notice("another program flushed the nftables table \(table); rewriting it")
      state.withLock { $0.wasFlushed = true }
      await rewrite()
    }
  }

  /// Whether the chain is absent or has no rules; false if the kernel cannot be queried.
  private func isEmpty() -> Bool {
    // NETLINK_NETFILTER.
    let socket = Glibc.socket(AF_NETLINK, Int32(SOCK_RAW.rawValue | SOCK_CLOEXEC.rawValue), 12)
    guard socket >= 0 else { return false }
    defer { close(socket) }
    // NFT_MSG_GETRULE with NLM_F_DUMP, filtered by NFTA_RULE_TABLE and NFTA_RULE_CHAIN.
    let filter =
      Netlink.attribute(1, Array(table.utf8) + [0]) + Netlink.attribute(2, Array(chain.utf8) + [0])
    return (try? Netlink.ask(socket, type: 0x0A07, flags: 0x300, attributes: filter))?.isEmpty
      ?? false
  }
}
