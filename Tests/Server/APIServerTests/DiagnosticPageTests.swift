import JSONDocument
import Testing

@testable import APIRegistry
@testable import APIServer

/// What the server tells people of itself.
@Suite struct DiagnosticPageTests {
  private static let type = ";g=config.k8s.io;v=v1beta1;as=Statusz"

  private static let forms: [(accept: String, form: DiagnosticPage.Form?)] = [
    ("", .text), ("text/plain", .text), ("*/*", .text), ("application/json, */*", .text),
    ("text/plain;charset=utf-8", .text), ("application/json", nil), ("text/html", nil),
    ("application/json" + type, .object(.json, version: "v1beta1")),
    ("application/yaml" + type, .object(.yaml, version: "v1beta1")),
    ("application/vnd.kubernetes.protobuf" + type, nil), ("text/plain" + type, nil),
    ("application/json;g=config.k8s.io;v=v1beta1", nil),
    ("application/json;g=config.k8s.io;v=v1beta1;as=Flagz", nil),
    ("application/json;g=config.k8s.io;v=v9;as=Statusz,*/*", .text),
    (
      "application/json;g=config.k8s.io;v=v1alpha1;as=Statusz,application/json" + type,
      .object(.json, version: "v1alpha1")
    ),
  ]

  @Test func aClientGetsTheFormThatItNames() {
    for (accept, form) in Self.forms {
      #expect(DiagnosticPage.form(of: "Statusz", accept: accept) == form, "\(accept)")
    }
  }

  @Test func foldersAreThoseOfTheServerItself() {
    #expect(
      DiagnosticsHandler.folders(of: ["/", "/api/v1", "/healthz", "/healthz/ping", "/openapi/v2"])
        == ["/healthz"])
  }

  @Test func datesAreWrittenAsByDate() {
    #expect(WallClock.unixDate(seconds: 0) == "Thu Jan  1 00:00:00 UTC 1970")
  }

  @Test func thePagesAreForWhoWatchesTheServer() async throws {
    try await TestServer.run { server in
      let admin = server.admin
      let watcher = admin.with("Impersonate-User", "eve")
        .with("Impersonate-Group", "system:monitoring")
      for (path, kind, line) in [
        ("/statusz", "Statusz", "\nEmulation version: 1.36\n"),
        ("/flagz", "Flagz", "\nservice-cluster-ip-range=10.96.0.0/16\n"),
      ] {
        let text = try await watcher.get(path)
        #expect(text.text.hasPrefix("\nkube-apiserver \(path.dropFirst())\nWarning: "), "\(path)")
        #expect(text.text.contains(line), "\(text.text)")
        #expect(try await admin.with("Impersonate-User", "eve").get(path).status == 403)
        #expect(try await admin.with("Accept", "application/json").get(path).status == 406)
        for (version, isDeprecated) in [("v1beta1", false), ("v1alpha1", true)] {
          let accept = "application/json;g=config.k8s.io;v=\(version);as=\(kind)"
          let object = try await admin.with("Accept", accept).get(path)
          #expect(object.json["kind"] == .string(kind))
          #expect(object.json["apiVersion"] == .string("config.k8s.io/\(version)"))
          #expect(object.json.at("metadata", "name") == "kube-apiserver")
          #expect(object.headers.contains(name: "Warning") == isDeprecated)
        }
      }
      #expect(try await watcher.get("/readyz").status == 200)
      let figures = try await watcher.get("/metrics/slis").text
      for line in [
        #"kubernetes_healthcheck{name="etcd",type="readyz"} 1"#,
        #"kubernetes_healthchecks_total{name="etcd",status="success",type="readyz"} 1"#,
      ] {
        #expect(figures.contains(line + "\n"), "\(figures)")
      }
    }
  }
}
