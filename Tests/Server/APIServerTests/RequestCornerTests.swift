import JSONDocument
import KubernetesCore
import KubernetesSchema
import NIOHTTP1
import Testing

@testable import APIRegistry
@testable import APIServer

/// What requests ask for in ways that few clients use.
@Suite struct RequestCornerTests {
  private static func request(_ method: HTTPMethod, _ path: String, _ headers: HTTPHeaders = [:])
    -> APIRequest
  {
    APIRequest(
      head: HTTPRequestHead(version: .http1_1, method: method, uri: path, headers: headers))
  }

  static let paths: [(String, isResource: Bool, verb: String)] = [
    ("GET /api/v1/pods", true, "list"), ("GET /api/v1/pods//", true, "list"),
    ("GET /api/v1//pods", false, "get"), ("GET /api/v1/watch/pods", true, "watch"),
    ("GET /api/v1/namespaces//pods", true, "list"), ("GET /api/v1//namespaces//pods", false, "get"),
    ("DELETE /apis/apps/v1/namespaces//deployments/a", true, "delete"),
    ("GET /api/v1/namespaces///pods", false, "get"), ("GET /api/v1/a/namespaces//b", false, "get"),
    // In the old way things can only be watched.
    ("DELETE /api/v1/watch/namespaces/n/pods/p", true, "watch"),
    ("POST /api/v1/watch/namespaces/n/pods", true, "watch"), ("GET //", false, "get"),
  ]

  @Test(arguments: paths)
  func whatPathsAskFor(text: String, isResource: Bool, verb: String) {
    let parts = text.split(separator: " ").map(String.init)
    let info = Self.request(HTTPMethod(rawValue: parts[0]), parts[1]).info
    #expect(info.isResource == isResource)
    #expect(info.verb == verb)
  }

  @Test(arguments: [
    ("GET /a%", RequestInfo.Foregone.malformed), ("GET /a%4", .malformed),
    ("GET /a%zz/b", .malformed), ("GET /a%41", nil), ("GET /a?b=%", nil),
    ("GET /api/v1/watch", .undetermined), ("OPTIONS *", .serverWide), ("GET *", nil),
    ("OPTIONS /", nil),
  ])
  func whatIsAnsweredWhoeverAsks(text: String, foregone: RequestInfo.Foregone?) {
    let parts = text.split(separator: " ").map(String.init)
    #expect(Self.request(HTTPMethod(rawValue: parts[0]), parts[1]).info.foregone == foregone)
  }

  @Test func partsOfAQueryThatCanNotBeReadSayNothing() {
    let text = "limit=%zz&limit=1;x&&limit=2&a=%41+%2B&%4=b&c"
    let query = QueryParameters(parsing: Substring(text).utf8)
    #expect(query.pairs.map(\.name) == ["limit", "a", "c"])
    #expect(query.pairs.map(\.value) == ["2", "A +", ""])
  }

  @Test(arguments: [
    ("application/json", "application/json", "application/json"),
    ("Application/JSON; charset=utf-8", "application/json", "Application/JSON"),
    ("", "", ""), (";charset=utf-8", ";charset=utf-8", ""),
  ])
  func typesOfBodies(header: String, type: String, written: String) {
    let request = Self.request(.POST, "/", ["Content-Type": header])
    #expect(request.contentType == type)
    #expect(request.writtenContentType == written)
  }

  private static let aggregated = ";g=apidiscovery.k8s.io;as=APIGroupDiscoveryList;v="

  @Test(arguments: [
    ("application/json\(aggregated)v2", Representation.Format.json),
    ("application/json\(aggregated)v2beta1,application/json\(aggregated)v2", .json),
    ("application/vnd.kubernetes.protobuf\(aggregated)v2", .protobuf),
    ("application/yaml\(aggregated)v2", .yaml),
    ("application/json\(aggregated)v2beta1,application/json", nil), ("application/json", nil),
    ("", nil),
  ])
  func formsOfDiscovery(accept: String, format: Representation.Format?) {
    #expect(Discovery.aggregatedFormat(accept: accept) == format)
  }

  @Test(arguments: [
    (#"{"v":"meta.k8s.io/v1","rv":5,"start":"n/a"}"#, ""),
    (#"{"v":"meta.k8s.io/v9","rv":5,"start":"a"}"#, "encoded version meta.k8s.io/v9"),
    (#"{"v":"meta.k8s.io/v1","start":"a"}"#, "start resourceVersion"),
    (#"{"v":"meta.k8s.io/v1","rv":5,"start":""}"#, "start key empty"),
    (#"{"v":"meta.k8s.io/v1","rv":5,"start":"n/../x"}"#, "not valid: n/../x"),
  ])
  func tokensThatAreNone(text: String, problem: String) {
    do {
      _ = try ContinueToken(parsing: Base64URL.encode(text.utf8))
      #expect(problem.isEmpty)
    } catch {
      #expect(error.code == 400)
      #expect(!problem.isEmpty && error.message.contains(problem), "\(error.message)")
    }
  }

  @Test(arguments: [("podtemplates", false), ("services", true), ("limitranges", true)])
  func whatReplacementsCreate(resource: String, isCreated: Bool) throws {
    let info = try #require(
      Catalogue.shared.resources.first { $0.group.isEmpty && $0.resource == resource })
    #expect(info.strategy.traits.contains(.createsOnUpdate) == isCreated)
  }

  @Test(arguments: [
    ("system:serviceaccount:n:a", true), ("system:serviceaccount:n:a.b", true),
    ("system:serviceaccount:N:a", false), ("system:serviceaccount:n:a_b", false),
    ("system:serviceaccount::a", false), ("system:serviceaccount:n:a:b", false), ("a", false),
  ])
  func usersThatAreServiceAccounts(user: String, isAccount: Bool) {
    #expect((ServiceAccountIdentity.account(ofUser: user) != nil) == isAccount)
  }

  @Test(arguments: [
    ("", nil), ("tailLines=0&limitBytes=1&sinceSeconds=1", nil), ("tailLines=x", ""),
    ("tailLines=", ""), ("sinceTime=yesterday", ""), ("tailLines=-1", "tailLines"),
    ("limitBytes=0", "limitBytes"), ("sinceSeconds=0", "sinceSeconds"),
    ("sinceSeconds=5&sinceTime=2026-01-02T03:04:05Z", "[]"), ("stream=All", "stream"),
    ("tailLines=-1&limitBytes=0", "tailLines limitBytes"),
  ])
  func partsOfLogs(query: String, fields: String?) throws {
    func check() throws(APIStatus) {
      try PodLogOptions.check(QueryParameters(parsing: Substring(query).utf8), pod: "p")
    }
    guard let fields else { return try check() }
    // What can't be read names no field.
    #expect {
      try check()
    } throws: { error in
      guard let status = error as? APIStatus else { return false }
      let found = status.causes.map(\.field).joined(separator: " ")
      return status.code == (fields.isEmpty ? 400 : 422) && found == fields
    }
  }

  @Test(
    arguments: [
      ("", []), ("ports=80&ports=90,91", [80, 90, 91]), ("ports=80&ports=x", nil), ("ports=", nil),
      ("ports=70000", nil), ("ports=-1", nil), ("ports=%2B1", nil),
    ] as [(String, [Int64]?)])
  func portsToForward(query: String, ports: [Int64]?) {
    let query = QueryParameters(parsing: Substring(query).utf8)
    let options = try? ConnectOptions(query, subresource: "portforward")
    #expect(options?.ports == ports)
  }

  /// A requirement, the member of it at fault, and whether an answer says it wasn't heeded.
  static let requirements: [(kind: String, JSONValue, fault: String, isIgnored: Bool)] = [
    ("labelSelector", ["key": "a", "operator": "In", "values": ["b", "c"]], "", false),
    ("labelSelector", ["key": "a b", "operator": "Exists"], "key", false),
    ("labelSelector", ["key": "a", "operator": "DoesNotExist"], "", false),
    ("labelSelector", ["key": "a", "operator": "NotIn", "values": ["b c"]], "values[0]", false),
    ("fieldSelector", ["key": "a b", "operator": "In", "values": ["b"]], "", false),
    ("fieldSelector", ["key": "a", "operator": "In", "values": ["b", "c"]], "", true),
    ("fieldSelector", ["key": "a", "operator": "Exists"], "", true),
    ("fieldSelector", ["key": "", "operator": "In", "values": ["b"]], "key", false),
  ]

  @Test(arguments: requirements)
  func questionsThatSelect(kind: String, requirement: JSONValue, fault: String, isIgnored: Bool) {
    var review: JSONValue = ["spec": ["user": "a", "resourceAttributes": ["verb": "list"]]]
    review.set([requirement], at: "spec", "resourceAttributes", kind, "requirements")
    let problems = AccessReviews.problems(review, hasSubject: true, namespace: nil)
    let place = "spec.resourceAttributes.\(kind).requirements[0]."
    #expect(problems.map(\.field) == (fault.isEmpty ? [] : [place + fault]))
    #expect((AccessReviews.evaluationError(review) != nil) == isIgnored)
  }
}
