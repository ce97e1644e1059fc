import Foundation

/// Base64 with the alphabet of RFC 4648 section 5, without padding.
public enum Base64URL {
  public static func encode(_ bytes: some Sequence<UInt8>) -> String {
    var text = Data(bytes).base64EncodedString()
    text = text.replacingOccurrences(of: "+", with: "-")
    text = text.replacingOccurrences(of: "/", with: "_")
    return text.replacingOccurrences(of: "=", with: "")
  }

  public static func decode(_ text: String) -> [UInt8]? {
    var text = text.replacingOccurrences(of: "-", with: "+")
    text = text.replacingOccurrences(of: "_", with: "/")
    text += String(repeating: "=", count: (4 - text.utf8.count % 4) % 4)
    return Data(base64Encoded: text).map(Array.init)
  }
}
