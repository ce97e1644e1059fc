import Foundation
import Testing

@testable import ControlPlane

@Suite struct ServerProbeTests {
  @Test(
    arguments: [
      ("Sun, 06 Nov 1994 08:49:37 GMT", 784_111_777), ("Thu, 01 Jan 1970 00:00:09 GMT", 9),
      ("Sun, 06 Foo 1994 08:49:37 GMT", nil), ("", nil),
    ] as [(String, TimeInterval?)])
  func aServersClockComesFromItsDateHeader(text: String, seconds: TimeInterval?) {
    #expect(HostService.time(ofDateHeader: text)?.timeIntervalSince1970 == seconds)
  }
}
