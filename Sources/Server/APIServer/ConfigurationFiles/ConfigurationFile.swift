import ConnectionSupport
import Logging

/// A configuration file that is reloaded when it changes. An invalid version leaves the last valid
/// one in effect.
final class ConfigurationFile<Value: Sendable>: Sendable {
  /// The value in effect until the file is first valid.
  struct Fallback: Sendable {
    var value: Value
    /// Describes the server's behavior with `value`, for the log.
    var effect: String
  }

  private struct Loaded: Sendable {
    var value: Value
    /// The text that `value` was parsed from; nil for the fallback.
    var text: String?
    var error: String?
  }

  private let loaded: Reloading<Loaded>

  /// - Parameters:
  ///   - setting: Names the file in messages.
  ///   - fallback: Nil if the server must not start without a valid file.
  ///   - parse: Receives the text, the value in effect, and a function that logs a warning.
  init(
    setting: String, path: String, fallback: Fallback?, logger: Logger,
    parse: @escaping @Sendable (String, Value?, (String) -> Void) throws -> Value
  ) throws(APIServerError) {
    let warn: @Sendable (String) -> Void = { logger.warning("\(setting) \(path): \($0)") }
    let initial: Loaded
    do {
      let text = try ConfigurationText.read(path)
      initial = Loaded(value: try parse(text, nil, warn), text: text)
    } catch {
      let message = AccessFiles.message(setting: setting, path: path, error)
      guard let fallback else { throw .configuration(message) }
      logger.error("\(message). Until then, \(fallback.effect).")
      initial = Loaded(value: fallback.value, error: message)
    }
    loaded = Reloading(initial: initial, paths: [path], checkInterval: .seconds(1)) { previous in
      do {
        let text = try ConfigurationText.read(path)
        guard text != previous.text else { return Loaded(value: previous.value, text: text) }
        let value = try parse(text, previous.value, warn)
        logger.notice("loaded \(setting) from \(path)")
        return Loaded(value: value, text: text)
      } catch {
        let message = AccessFiles.message(setting: setting, path: path, error)
        if message != previous.error {
          let effect = previous.text == nil ? fallback?.effect : nil
          logger.error("\(message). Until then, \(effect ?? "its last valid version applies").")
        }
        return Loaded(value: previous.value, text: previous.text, error: message)
      }
    }
  }

  var current: Value { loaded.current.value }

  /// Whether the file on disk is the one in effect.
  var isValid: Bool { loaded.current.error == nil }
}
