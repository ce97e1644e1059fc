import JSONDocument
import Testing

@testable import Kubelet

@Suite struct HTTPGetActionTests {
  private func action(_ json: JSONValue) throws -> HTTPGetAction {
    let pod = PodSpecification([
      "spec": [
        "containers": [["name": "main", "ports": [["name": "web", "containerPort": 8080]]]]
      ]
    ])
    return try HTTPGetAction(
      json, container: pod.containers[0], podAddress: "10.0.0.2", agent: "kube-probe")
  }

  @Test(
    arguments: [
      (["port": "web"], "http://10.0.0.2:8080/"),
      (["port": 81, "path": "healthz?a=b", "scheme": "HTTPS"], "https://10.0.0.2:81/healthz?a=b"),
      (["port": "82", "host": "::1"], "http://[::1]:82/"),
      (["port": 83, "path": "/a b%20\u{e9}?c=d"], "http://10.0.0.2:83/a%20b%20%C3%A9?c=d"),
    ] as [(JSONValue, String)])
  func names(json: JSONValue, url: String) throws { #expect(try action(json).url == url) }

  @Test func refusesAPortThatIsNotThere() {
    #expect(throws: PodError.self) { try action(["port": "db"]) }
  }

  @Test func ownHeadersTakeThePlaceOfTheUsual() throws {
    let headers = try action([
      "port": 80,
      "httpHeaders": [
        ["name": "accept", "value": ""], ["name": "X", "value": "1"], ["name": "X", "value": "2"],
      ],
    ]).headers
    #expect(headers.map { "\($0)=\($1)" } == ["User-Agent=kube-probe/1.36", "X=1", "X=2"])
  }

  @Test(arguments: [
    ("/other?a=b%20c", "http://10.0.0.2:80/other?a=b%20c"),
    ("https://10.0.0.2:8443/x", "https://10.0.0.2:8443/x"),
    ("http://10.0.0.2", "http://10.0.0.2/"), ("http://0.0.0.0/", nil),
    ("ftp://10.0.0.2/", nil),
  ])
  func followsWithinTheHost(location: String, url: String?) throws {
    #expect(try action(["port": 80, "path": "/a/b"]).following(location)?.url == url)
  }
}
