import ConnectionSupport
import Foundation
import KubernetesCore
import UserText

/// The source of an `Authorization` header that needs no credential plugin.
enum StaticAuthorization: Sendable {
  case token(String)
  /// The latest token that could be read from a file, which another program may rotate.
  case tokenFile(Reloading<String>)
  case basic(username: String, password: String)

  /// Reads `token`, `tokenFile`, `username` and `password`; nil if none is set.
  init?(user: KubeconfigEntry) throws {
    let token = try user.string("token").map { text in
      guard let token = Self.token(in: text) else { throw user.error("token \(Self.invalidToken)") }
      return token
    }
    let file = try user.filePath("tokenFile")
    let (username, password) = (try user.string("username"), try user.string("password"))
    if username != nil || password != nil {
      guard token == nil, file == nil else {
        throw user.error("a token cannot be combined with username and password; remove one")
      }
      guard let username else { throw user.error("password needs a username") }
      self = .basic(username: username, password: password ?? "")
    } else if let file {
      let initial: String
      do { initial = try Self.read(file) } catch {
        // `token` is the fallback until the file can be read.
        guard let token else { throw user.error("tokenFile: \(error)") }
        initial = token
      }
      self = .tokenFile(Reloading(initial: initial, paths: [file]) { _ in try Self.read(file) })
    } else if let token {
      self = .token(token)
    } else {
      return nil
    }
  }

  var token: String? {
    switch self {
    case .token(let token): token
    case .tokenFile(let file): file.current
    case .basic: nil
    }
  }

  var headerValue: String {
    guard case .basic(let username, let password) = self else { return "Bearer \(token ?? "")" }
    return "Basic \(Base64.encode("\(username):\(password)".utf8))"
  }

  /// Returns `text` without surrounding white space; nil if that is no valid header value.
  static func token(in text: String) -> String? {
    let token = text.trimmingCharacters(in: .whitespacesAndNewlines)
    return token.isHeaderValue ? token : nil
  }

  static let invalidToken: String = "must be one line of text that is not blank"

  private static func read(_ file: String) throws -> String {
    guard let token = token(in: try UserText.readSmall(file)) else {
      throw KubeConfigurationError("the content of \(file) \(invalidToken)")
    }
    return token
  }
}

extension String {
  /// Whether a server would read the text as a header value that is not empty.
  var isHeaderValue: Bool {
    utf8.contains { $0 != 0x20 } && !utf8.contains { $0 < 0x20 || $0 == 0x7F }
  }
}
