import Foundation
import NIOCore

extension EventLoopGroup {
  /// Names the threads `ROLE-0`, `ROLE-1` and so on, for `top -H` and profiles.
  func nameThreads(_ role: String) {
    for (number, loop) in makeIterator().enumerated() {
      loop.execute { Thread.current.name = "\(role)-\(number)" }
    }
  }
}
