import Foundation
import Synchronization

/// The keys of service account tokens: the newest signs, all verify.
///
/// They stand in one PEM file, oldest first: private keys, or public ones of which the private key
/// is gone. A key is rotated by adding one at the end; the file is read again when a token names
/// a key that is not known yet, and from time to time. A new cluster's file comes while its servers
/// start; until then there are no keys.
final class TokenKeys: Sendable {
  private struct State {
    var keys: [TokenKey]
    var text: String
    var readSeconds: Int64
  }

  /// How long the file is not looked at again, in seconds: on the way, and for an unknown key.
  static let refreshSeconds: Int64 = 60
  static let retrySeconds: Int64 = 1
  /// How long a file that is not there yet is waited for, and how often it is looked for.
  static let patience = Duration.seconds(10)
  static let pause = Duration.milliseconds(10)

  private let read: @Sendable () -> String?
  private let state: Mutex<State>

  /// - Parameter read: the file; nil where there is none yet.
  init(read: @escaping @Sendable () -> String?) throws {
    let text = read()
    self.read = read
    state = Mutex(
      State(
        keys: try text.map(Self.parse) ?? [], text: text ?? "", readSeconds: WallClock.seconds()))
  }

  /// The keys in a PEM file.
  static func parse(_ text: String) throws -> [TokenKey] {
    var keys: [TokenKey] = []
    let end = "-----END "
    for part in text.components(separatedBy: "-----BEGIN ").dropFirst() {
      let block = "-----BEGIN " + part
      guard let close = block.range(of: end),
        let stop = block.range(of: "-----", range: close.upperBound..<block.endIndex)
      else { continue }
      do {
        keys.append(try TokenKey(pem: block[..<stop.upperBound] + "\n"))
      } catch {
        throw APIServerError.configuration(
          "the service account signing keys must be RSA keys of at least 2048 bits, or EC P-256 "
            + "keys, in PEM: \(error)")
      }
    }
    guard keys.contains(where: \.isPrivate) else {
      throw APIServerError.configuration(
        "the service account signing keys must include a private key, in PEM")
    }
    return keys
  }

  private func refreshed(after seconds: Int64) -> [TokenKey] {
    let now = WallClock.seconds()
    let known = state.withLock { state in
      let isDue =
        state.keys.isEmpty || now - state.readSeconds >= seconds || now < state.readSeconds
      if isDue { state.readSeconds = now }
      return isDue ? nil : state.keys
    }
    if let known { return known }
    let text = read()
    return state.withLock { state in
      // A file that is being replaced, or damaged, leaves the known keys in force.
      if let text, text != state.text, let keys = try? Self.parse(text) {
        state.keys = keys
        state.text = text
      }
      return state.keys
    }
  }

  private var known: [TokenKey] { refreshed(after: Self.refreshSeconds) }

  /// All keys, oldest first; waits for the first one. Empty where none comes.
  var all: [TokenKey] {
    get async {
      let deadline = ContinuousClock.now + Self.patience
      while true {
        let keys = known
        guard keys.isEmpty, ContinuousClock.now < deadline else { return keys }
        do { try await Task.sleep(for: Self.pause) } catch { return keys }
      }
    }
  }

  /// The key that signs.
  var signing: TokenKey? {
    get async { await all.last(where: \.isPrivate) }
  }

  /// The keys that may have signed a token which names `id`.
  func verifying(id: String?) -> [TokenKey] {
    let known = known
    guard let id else { return known }
    let named = known.filter { $0.id == id }
    return named.isEmpty ? refreshed(after: Self.retrySeconds).filter { $0.id == id } : named
  }
}
