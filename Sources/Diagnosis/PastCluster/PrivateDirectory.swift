import Foundation
import LogHistory

/// A temporary directory that only this user can read.
package enum PrivateDirectory {
  /// Returns the path of a new directory, which the caller removes.
  package static func create(_ name: String) throws -> String {
    let parent = FileManager.default.temporaryDirectory.path
    var template = Array("\(parent)/\(name)-XXXXXX".utf8CString)
    guard mkdtemp(&template) != nil else {
      throw LogToolError(
        "cannot create a directory in \(parent): \(String(cString: strerror(errno))); set TMPDIR")
    }
    return String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
  }
}
