import CryptoExtras
import Foundation
import NIOCore
import NIOEmbedded
import NIOSSL
import Testing
import X509

@testable import Outbound

struct KeyUsageTests {
  @Test(arguments: [true, false], [true, false])
  func onlyTheConnectorAcceptsAKeyThatMayNotSign(isConnector: Bool, maySign: Bool) throws {
    let key = try _RSA.Signing.PrivateKey(keySize: .bits2048)
    let name = try DistinguishedName { CommonName("peer") }
    let certificate = try Certificate(
      version: .v3, serialNumber: .init(), publicKey: .init(key.publicKey),
      notValidBefore: .now - 3_600, notValidAfter: .now + 3_600, issuer: name, subject: name,
      extensions: Certificate.Extensions {
        BasicConstraints.isCertificateAuthority(maxPathLength: nil)
        KeyUsage(digitalSignature: maySign, keyCertSign: true)
        SubjectAlternativeNames([.dnsName("peer")])
      }, issuerPrivateKey: .init(key))
    let pem = Array(try certificate.serializeAsPEM().pemString.utf8)
    let parsed = try NIOSSLCertificate(bytes: pem, format: .pem)
    let serving = TLSConfiguration.makeServerConfiguration(
      certificateChain: [.certificate(parsed)],
      privateKey: .privateKey(try .init(bytes: Array(key.pemRepresentation.utf8), format: .pem)))
    var plain = TLSConfiguration.makeClientConfiguration()
    (plain.trustRoots, plain.certificateVerification) = (
      .certificates([parsed]), .noHostnameVerification
    )
    let handler =
      try isConnector
      ? TLSClient(context: TLSClientContext(trust: .bundle(pem))).makeHandler(host: "peer") { _ in }
      : NIOSSLClientHandler(context: NIOSSLContext(configuration: plain), serverHostname: nil)
    let client = EmbeddedChannel(handler: handler)
    let server = EmbeddedChannel(
      handler: NIOSSLServerHandler(context: try NIOSSLContext(configuration: serving)))
    for channel in [server, client] {
      channel.connect(to: try SocketAddress(ipAddress: "127.0.0.1", port: 1), promise: nil)
    }
    client.writeAndFlush(ByteBuffer(string: "hello"), promise: nil)
    for _ in 0..<5 {
      for (from, to) in [(client, server), (server, client)] {
        from.embeddedEventLoop.run()
        while let bytes = try from.readOutbound(as: ByteBuffer.self) {
          _ = try? to.writeInbound(bytes)
        }
      }
    }
    #expect((try server.readInbound(as: ByteBuffer.self) != nil) == (isConnector || maySign))
    for channel in [server, client] {
      channel.close(promise: nil)
      channel.embeddedEventLoop.advanceTime(by: .minutes(1))
    }
  }
}
