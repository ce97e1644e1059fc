import Foundation
import TestSupport
import Testing

@testable import ClusterHarness

@Suite(.needsRunner) struct AutomatedInstallTests {
  @Test func hostsStartFromOneFileInAnyOrder() async throws {
    try await withHosts { folder, running in
      let one = try LoopbackHost("one", 171, in: folder)
      let two = try LoopbackHost("two", 172, in: folder)
      let (token, path) = ("9f2c41d07be8a35c6e1f80b4d7a2935e", folder.path + "/options.yaml")
      try """
      url: \(one.url)
      wait: 5m
      worker-token: \(token)
      controllers: none
      set: {nodePortRange: 20000-20100}
      """.write(toFile: path, atomically: true, encoding: .utf8)
      let file = ["--options-file", path]

      let early = try two.start(["join"] + file + two.options)
      running.append(early)
      try await early.printed("join does not use controllers, set")
      try await one.taffrail(["init"] + file + one.options).expect("Hosts can join", status: 0)
      running.append(try one.start())
      try await early.ended().expect(status: 0)
      running.removeFirst()
      try await two.taffrail(["join"] + file + two.options).expect(status: 0)

      let three = try LoopbackHost("three", 173, in: folder)
      try await three.join(one.url, token, "--server").expect("cannot join a server", status: 1)
      for change in [["--token", token], ["--worker-token", token, "--token-ttl", "1h"]] {
        try await one.taffrail(["init"] + change + one.options).expect("cannot become", status: 1)
      }
      try await one.taffrail(["token", "delete", token]).expect(status: 0)
      try await one.taffrail(["init"] + file + one.options).expect("created before", status: 0)
      try await three.join(one.url, token).expect("the token was not sent", status: 1)
      #expect(three.isAbsent)

      // Another server has no local record of the token.
      let pending = one.home + "/pki/join-tokens"
      let id = try #require(try FileManager.default.contentsOfDirectory(atPath: pending).first)
      try FileManager.default.removeItem(atPath: "\(pending)/\(id)")
      try await one.taffrail(["init", "--token", token] + one.options).expect("unless", status: 0)
      try await eventually("the server to handle the token") {
        try String(contentsOfFile: "\(pending)/\(id)", encoding: .utf8).hasPrefix("server token")
      }
      #expect(try await !one.taffrail(["token", "list"]).output.contains(id))

      try await one.taffrail(["agent"]).expect("taffrail join", status: 64)
      try await one.taffrail(["init", "--token", "secret"]).expect("token generate", status: 64)
    }
  }
}
