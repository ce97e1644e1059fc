import NIOHTTP1

/// How an aggregated API learns who asks: headers that count beside this server's client
/// certificate. Pure.
enum FrontProxyHeaders {
  static let user = "X-Remote-User"
  static let uid = "X-Remote-Uid"
  static let group = "X-Remote-Group"
  static let extraPrefix = "X-Remote-Extra-"

  static func headers(of caller: UserInfo) -> [(name: String, value: String)] {
    var headers = [(name: user, value: caller.name)]
    if !caller.uid.isEmpty { headers.append((uid, caller.uid)) }
    headers += caller.groups.map { (group, $0) }
    for (key, values) in caller.extra.sorted(by: { $0.key < $1.key }) {
      headers += values.map { (extraPrefix + escaped(key), $0) }
    }
    return headers
  }

  /// Describes an attribute that the receiver would read as another one, because it trims the
  /// blanks around a header's value; nil if there is none.
  static func ambiguity(in caller: UserInfo) -> String? {
    let blanks: [UInt8?] = [0x20, 0x09]
    return headers(of: caller)
      .first { blanks.contains($0.value.utf8.first) || blanks.contains($0.value.utf8.last) }
      .map { "the user's \($0.name) begins or ends with a blank; correct it at its issuer" }
  }

  /// Whether a client that sent it would claim to be somebody.
  static func isClaim(_ name: String) -> Bool {
    let name = name.lowercased()
    return [user, uid, group].contains { $0.lowercased() == name }
      || name.hasPrefix(extraPrefix.lowercased())
  }

  /// A key as part of a header's name, where only some characters may stand.
  private static func escaped(_ key: String) -> String {
    let digits = Array("0123456789ABCDEF")
    var result = ""
    for byte in key.lowercased().utf8 {
      let isLetterOrDigit = (0x30...0x39).contains(byte) || (0x61...0x7A).contains(byte)
      if isLetterOrDigit || "!#$&'*+-.^_`|~".utf8.contains(byte) {
        result.unicodeScalars.append(UnicodeScalar(byte))
      } else {
        result += "%\(digits[Int(byte >> 4)])\(digits[Int(byte & 15)])"
      }
    }
    return result
  }
}
