import ChildProcesses
import JSONDocument
import KubernetesCore

/// What went through a network interface since it was made.
struct NetworkUsage: Sendable, Hashable {
  struct Direction: Sendable, Hashable {
    var bytes: UInt64 = 0
    var packets: UInt64 = 0
    var errors: UInt64 = 0
    var dropped: UInt64 = 0
  }

  var name: String
  var received = Direction()
  var sent = Direction()

  /// Reads the interfaces in the network namespace of a process.
  static func read(process: String = "self") -> [NetworkUsage] {
    interfaces(KernelFile.text("/proc/\(process)/net/dev"))
  }

  /// - Parameter text: of /proc/net/dev, as proc(5) describes it. Without the loopback device.
  static func interfaces(_ text: String) -> [NetworkUsage] {
    text.split(separator: "\n").compactMap { line in
      // The two lines of titles have bars and no colon after their first word.
      guard let colon = line.firstIndex(of: ":") else { return nil }
      let name = line[..<colon].split(separator: " ").joined()
      let numbers = line[line.index(after: colon)...].split(separator: " ").map { UInt64($0) ?? 0 }
      guard numbers.count >= 12, name != "lo" else { return nil }
      func direction(_ start: Int) -> Direction {
        Direction(
          bytes: numbers[start], packets: numbers[start + 1], errors: numbers[start + 2],
          dropped: numbers[start + 3])
      }
      return NetworkUsage(name: name, received: direction(0), sent: direction(8))
    }
  }

  /// The interfaces of this node that lead to one address each, by the address: the node's ends of
  /// the pairs that join pods to it.
  ///
  /// - Parameter text: of /proc/net/route. Numbers there are in hexadecimal, and an address has its
  ///   last byte first.
  static func hostRoutes(_ text: String) -> [String: String] {
    var found: [String: String] = [:]
    for line in text.split(separator: "\n").dropFirst() {
      let fields = line.split(whereSeparator: \.isWhitespace)
      guard fields.count > 7, fields[7] == "FFFFFFFF", let address = UInt32(fields[1], radix: 16)
      else { continue }
      let bytes = (0..<4).map { String(address >> (8 * $0) & 0xFF) }
      found[bytes.joined(separator: ".")] = String(fields[0])
    }
    return found
  }

  /// The same from the other end: what one sends the other receives.
  func otherEnd(name: String) -> NetworkUsage {
    NetworkUsage(name: name, received: sent, sent: received)
  }

  private var json: JSONValue {
    func number(_ value: UInt64) -> JSONValue { .int(Int64(clamping: value)) }
    return [
      "name": .string(name), "rxBytes": number(received.bytes), "rxErrors": number(received.errors),
      "txBytes": number(sent.bytes), "txErrors": number(sent.errors),
    ]
  }

  /// Nil where there is none. The first one stands for all, as `eth0` does where it is there.
  static func json(_ all: [NetworkUsage], _ time: Timestamp) -> JSONValue? {
    guard let first = all.first(where: { $0.name == "eth0" }) ?? all.first else { return nil }
    var result: JSONValue = ["time": .string(time.rfc3339())]
    for (key, value) in first.json.objectValue ?? [:] { result[key] = value }
    result["interfaces"] = .array(all.map(\.json))
    return result
  }
}
