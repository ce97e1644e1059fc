import Foundation
import TestSupport
import Testing

@testable import ClusterHarness

@Suite(.needsRunner) struct PodSecurityDefaultsTests {
  @Test func defaultsApplyWithoutLabelsAndExemptionsOverrideLabels() async throws {
    let directory = try TemporaryDirectory()
    let settings = [
      "enforce=baseline:v1.30", "warn=restricted", "exemptNamespaces=kube-system,infra",
      "audit=restricted:v1.35", "exemptUsers=operator", "exemptRuntimeClasses=kata",
    ]
    let server = try await Standalone.start(
      directory.path + "/data",
      options: [
        "--controllers", "none", "--disable-admission-plugins", "ServiceAccount,RuntimeClass",
      ]
        + ["--audit-log-path", directory.path + "/audit.log"]
        + settings.flatMap { ["--set", "podSecurity.\($0)"] })
    func namespace(_ name: String, enforce: String) async throws -> Answer {
      let labels = #"{"pod-security.kubernetes.io/enforce":"\#(enforce)"}"#
      return try await server.client.post(
        "/api/v1/namespaces", #"{"metadata":{"name":"\#(name)","labels":\#(labels)}}"#)
    }
    func pod(in namespace: String, _ spec: String = #""hostPID":true"#, headers: [String] = [])
      async throws -> Answer
    {
      let body =
        #"{"metadata":{"generateName":"p"},"spec":{\#(spec),"containers":[{"name":"c","image":"i"}]}}"#
      return try await server.client.request(
        "POST", "/api/v1/namespaces/\(namespace)/pods", body: Array(body.utf8), headers: headers)
    }

    let denied = try await pod(in: "default")
    #expect(denied.status == 403 && denied.body.contains("baseline:v1.30"), "\(denied)")
    let warned = try await pod(in: "default", #""hostPID":false"#)
    #expect(warned.status == 201 && warned.headers.contains("restricted:latest"), "\(warned)")
    #expect(try await namespace("open", enforce: "privileged").status == 201)
    #expect(try await pod(in: "open").status == 201)

    let exempt = try await namespace("infra", enforce: "restricted")
    #expect(exempt.headers.contains("(enforce=restricted:v1.30) will be ignored"), "\(exempt)")
    #expect(try await pod(in: "infra").status == 201)
    #expect(
      try await pod(in: "default", #""hostPID":true,"runtimeClassName":"kata""#).status == 201)
    let asOperator = ["Impersonate-User: operator", "Impersonate-Group: system:masters"]
    #expect(try await pod(in: "default", headers: asOperator).status == 201)
    _ = try await server.process.stop()

    let audit = try String(contentsOfFile: directory.path + "/audit.log", encoding: .utf8)
    for annotation in [
      #"exempt":"namespace""#, #"exempt":"user""#, #"exempt":"runtimeClass""#,
      #"enforce-policy":"baseline:v1.30""#,
      #"audit-violations":"would violate PodSecurity \"restricted:v1.35\": host namespaces"#,
    ] {
      #expect(audit.contains("pod-security.kubernetes.io/" + annotation), "\(annotation)")
    }
  }

  @Test(arguments: ["strict", "restricted:1.30", "baseline:", ""])
  func anInvalidLevelIsRejected(level: String) throws {
    try Command.run(
      [TaffrailBinary.path()]
        + Standalone.arguments("/nonexistent", ["--set", "podSecurity.enforce=\(level)"])
    ).expect("podSecurity.enforce must be privileged, baseline or restricted", status: 64)
  }
}
