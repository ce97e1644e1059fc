import Foundation
import Glibc
import UserText

/// `/logs/`: the files in the machine's folder for logs.
///
/// Links are not followed, since whoever may write there could lead readers to any file.
enum NodeLogs {
  static let folder = "/var/log"

  enum Answer {
    /// The page that lists a folder.
    case list(String)
    case file(OpenFile)
    /// A folder was asked for without the slash that links in its page need.
    case redirect(String)
    case notFound
  }

  /// - Parameter path: the segments behind `/logs/`.
  static func find(_ path: [String], endsWithSlash: Bool, in root: String = folder) -> Answer {
    do throws(FileProblem) {
      var file = try OpenFile(path: root)
      for name in path {
        // `..` could lead out of the folder, and `.` leads nowhere.
        guard name != "..", name != "." else { return .notFound }
        file = try file.child(name)
      }
      let status = try file.status()
      switch status.st_mode & S_IFMT {
      case S_IFREG: return .file(file)
      case S_IFDIR where endsWithSlash: return .list(try list(file))
      case S_IFDIR: return .redirect("\(path.last ?? "logs")/")
      default: return .notFound
      }
    } catch {
      return .notFound
    }
  }

  private static func list(_ folder: OpenFile) throws(FileProblem) -> String {
    var lines: [String] = []
    for name in try folder.names().sorted() {
      let isFolder = (try? folder.child(name).kind()) == .directory
      let shown = isFolder ? "\(name)/" : name
      let link = shown.addingPercentEncoding(withAllowedCharacters: .urlPathAllowed) ?? shown
      lines.append("<a href=\"\(escaped(link))\">\(escaped(shown))</a>\n")
    }
    return "<!doctype html>\n<meta name=\"viewport\" content=\"width=device-width\">\n<pre>\n"
      + lines.joined() + "</pre>\n"
  }

  private static func escaped(_ text: String) -> String {
    Escaping.html.apply(to: text)
  }
}
