import JSONDocument
import NIOHTTP1
import TestSupport
import Testing

struct RequestSeriesTests {
  @Test func namesThatAClientMakesUpAddNoSeries() async throws {
    try await TestServer.run { server in
      let pod = "/api/v1/namespaces/default/pods/p"
      for path in ["\(pod)/madeup", "/apis/metrics.k8s.io/v1beta1/madeup", "\(pod)/status"] {
        #expect(try await server.nobody.get(path).status == 401)
        #expect(try await server.admin.get(path).status == 404)
      }
      #expect(try await server.nobody.send(.PROPFIND, pod, [:]).status == 401)
      let text = try await server.admin.get("/metrics").text
      #expect(!text.contains("madeup") && !text.contains("PROPFIND"))
      #expect(text.contains(#"resource="pods",scope="resource",subresource="status""#))
      let denials = text.split(separator: "\n").filter { $0.contains(#"code="401""#) }
      #expect(!denials.isEmpty && denials.allSatisfy { $0.contains(#",resource="","#) })
    }
  }

  @Test func deletedCRDsDoNotFillTheLabelsOfAServerWithoutScrapes() async throws {
    try await TestServer.run { server in
      let (admin, crds) = (server.admin, CustomResourceTests.definitions)
      let versions = (1...32).map {
        CustomResourceTests.version("v\($0)", storage: $0 == 1, CustomResourceTests.spec)
      }
      // 4,608 labels, of which 4,096 fit.
      for plural in (1...16).map({ "widget\($0)s" }) {
        let definition = CustomResourceTests.definition(plural, versions: .array(versions))
        let list = "/apis/example.com/v1/\(plural)"
        #expect(try await admin.send(.POST, crds, definition).status == 201)
        try await eventually { try await admin.get(list).status == 200 }
        for version in 1...versions.count {
          let path = "/apis/example.com/v\(version)/namespaces/default/\(plural)"
          for method in [HTTPMethod.GET, .DELETE, .PUT, .PATCH] {
            for name in ["", "/a"] { _ = try await admin.send(method, path + name) }
          }
          #expect(try await admin.get("/apis/example.com/v\(version)/\(plural)").status == 200)
        }
        #expect(try await admin.send(.DELETE, "\(crds)/\(plural).example.com").status == 200)
        try await eventually { try await admin.get(list).status == 404 }
      }
      #expect(try await !admin.get("/metrics").text.contains(#"verb="other""#))
    }
  }

  @Test func theSeriesOfACustomResourceEndWithItsCRD() async throws {
    try await TestServer.run { server in
      let (admin, crds, path) = (
        server.admin, CustomResourceTests.definitions, CustomResourceTests.path
      )
      func series(_ text: String) async throws -> Int {
        try await admin.get("/metrics").text.split(separator: "\n").count { $0.contains(text) }
      }
      #expect(try await admin.send(.POST, crds, CustomResourceTests.definition()).status == 201)
      try await eventually { try await admin.get(path).status == 200 }
      #expect(try await series(#"code="200",component="apiserver",group="example.com""#) == 1)
      #expect(try await admin.send(.DELETE, crds + "/widgets.example.com").status == 200)
      try await eventually { try await admin.get(path).status == 404 }
      #expect(try await server.nobody.get(path).status == 401)
      #expect(try await series("widgets") == 0)
      #expect(try await series(#"code="401",component="apiserver",group="",resource="""#) == 1)
      #expect(try await series(#"code="201",component="apiserver",group="apiextensions"#) == 1)
    }
  }
}
