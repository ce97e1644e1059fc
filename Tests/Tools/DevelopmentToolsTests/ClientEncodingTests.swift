import NIOCore
import Testing

@testable import DevelopmentTools

@Suite struct ClientEncodingTests {
  @Test func theDefaultsAreThoseOfClientGo() {
    let request = ClientEncoding().accepting(.get("/"))
    #expect(request.acceptsGzip)
    #expect(request.accept == "application/vnd.kubernetes.protobuf,application/json")
    let plain = ClientEncoding(usesProtobuf: false, acceptsGzip: false).accepting(.get("/"))
    #expect(!plain.acceptsGzip && plain.accept == "application/json")
  }

  @Test func theContinueTokenIsReadFromATruncatedList() {
    let envelope: [UInt8] = [0x6b, 0x38, 0x73, 0, 0x0a, 1, 0, 0x12, 0x80, 0x80, 1]
    #expect(
      ClientEncoding().continueToken(envelope + [0x0a, 6, 0x12, 1, 0x37, 0x1a, 1, 0x61]) == "a")
    #expect(ClientEncoding().continueToken(envelope + [0x0a, 3, 0x12, 1, 0x37]).isEmpty)
  }

  @Test func watchEventsAreCountedAcrossChunks() {
    let bytes: [UInt8] = [0, 0, 0, 2, 10, 10, 0, 0, 0, 1, 10]
    for cut in bytes.indices {
      var frames = FrameCounter()
      let counts = [bytes[..<cut], bytes[cut...]].map { frames.count(ByteBuffer(bytes: $0)) }
      #expect(counts == (cut < 6 ? [0, 2] : [1, 1]))
    }
  }
}
