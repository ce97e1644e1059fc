import ContainerRuntime
import Testing

@testable import Kubelet

struct RegistriesFileTests {
  @Test(arguments: [
    ("mirror.lan", "https://mirror.lan/v2"), ("http://m:5000/", "http://m:5000/v2"),
    ("localhost:5000", "http://localhost:5000/v2"), ("[::1]:443", "https://[::1]:443/v2"),
    ("docker.io", "https://registry-1.docker.io/v2"), ("m/v2/hub/", "https://m/v2/hub"),
    ("https://u:p@m", nil), ("ftp://m", nil), ("", nil), ("..", nil), ("m/\"\n", nil),
  ])
  func endpointsAreCompleted(text: String, url: String?) {
    #expect(RegistryEndpoint(text)?.url == url)
  }

  @Test func mirrorsAndTLSBecomeHostsFilesWithoutLogins() throws {
    let file = try RegistriesFileParser.parse(
      """
      mirrors:
        "*": {endpoint: ["http://all"]}
        docker.io:
          endpoint: ["m:5000", "https://m:5000"]
          rewrite: {"^(.*)$": "hub/$1"}
      configs:
        "m:5000":
          auth: {username: robot, password: 1234}
          tls: {ca_file: /ca, cert_file: /cert, key_file: /key}
        docker.io:
        "*": {tls: {insecure_skip_verify: true}}
      """)
    #expect(file.warnings == [])
    #expect(file.configs["m:5000"]?.login?.password == "1234")
    #expect(file.hostsFiles.keys.sorted() == ["_default", "docker.io", "m:5000"])
    #expect(
      file.hostsFiles["docker.io"] == """
        # Generated from registries.yaml.
        [host]
        [host."https://m:5000/v2/hub"]
        capabilities = ["pull", "resolve"]
        override_path = true
        ca = "/ca"
        client = [["/cert", "/key"]]

        """)
    #expect(
      file.hostsFiles["_default"] == """
        # Generated from registries.yaml.
        skip_verify = true
        [host]
        [host."http://all/v2"]
        capabilities = ["pull", "resolve"]
        skip_verify = true

        """)
    #expect(!file.hostsFiles.values.contains { $0.contains("1234") })
  }

  @Test(arguments: [
    "mirrors: {a: {endpoint: [m]}}\nconfigs: {}\nmirrors: {b: {endpoint: [m]}}\nconfigs:",
    "mirrors: {a: {endpoint: [m]}}\nmirrors: {a: {endpoint: [m]}, b: {endpoint: [m]}}\nmirrors:",
    "---\nmirrors: {a: &m {endpoint: [m]}, b: *m}\n---\n",
    "---\n---\nmirrors: {a: &m {endpoint: [m]}, b: {<<: *m}}\n...\n",
    "mirrors: !!map {a: {<<: {endpoint: [x]}, endpoint: [m]}, b: {endpoint: [!!str m]}}",
  ])
  func repeatedSectionsSeparatorsAndMergesKeepEveryMirror(text: String) throws {
    let file = try RegistriesFileParser.parse(text)
    #expect(
      file.mirrors.mapValues { $0.map(\.url) } == ["a": ["https://m/v2"], "b": ["https://m/v2"]])
    #expect(file.warnings == [])
  }

  @Test(arguments: [
    "010", "1.10", "0x1F", "1e3", "yes", "2001-01-01", "1_000", "123456789012345678901234567890",
    ".inf",
  ])
  func anUnquotedPasswordIsReadAsWritten(password: String) throws {
    let file = try RegistriesFileParser.parse(
      "configs: {a: {auth: {username: u, password: \(password)}}}")
    #expect(file.configs["a"]?.login?.password == password)
    #expect(file.warnings == [])
  }

  @Test(arguments: [
    ("mirrors: {a: {endpoints: [b]}}", "mirrors.a has an unknown key"),
    ("mirrors: {a: {rewrite: {'^x/(.*)': 'y/$1'}}}", "mirrors.a.rewrite is ignored"),
    ("configs: {'*': {auth: {username: u, password: hunter}}}", "configs.*.auth is ignored"),
    ("configs: {a: {auth: {'u:hunter': x}}}", "configs.a.auth has an unknown key"),
    ("[hunter]", "the top level must be a mapping"),
    ("mirrors: {a: {endpoint: b}}", "mirrors.a.endpoint must be a list"),
    ("mirrors: {a: {endpoint: ['https://u:hunter@b']}}", "mirrors.a.endpoint[0] must be"),
    ("mirrors: {../x: {}}", "key 1 of mirrors must be"),
    ("configs: {a: {auth: {auth: hunter}}}", "configs.a.auth needs a username"),
    ("configs: {a: {auth: {username: u, password: [hunter]}}}", "password must be a string"),
    ("configs: {a: {tls: {ca_file: ca.pem}}}", "absolute paths"),
    ("configs: {a: {tls: {key_file: /key}}}", "needs a cert_file"),
    ("configs: {a: {auth: {password: \"hunter}}}", "end of stream"),
    ("mirrors: {}\n---\nconfigs: {hunter: {}}", "line 3: the text after the first YAML document"),
    ("configs:\n  a:\n    auth:\n      username: u\n      password: !hunter", "line 5: a YAML tag"),
    (
      "configs:\n  a:\n    auth:\n      username: u\n      password: &hunter",
      "line 5: a YAML anchor"
    ),
    ("configs: {a: {auth: {'u:hunter': x,\n  'u:hunter': z}}}", "line 2: a duplicate key"),
    (
      "mirrors: {a: {endpoint: [b]}}\nmirrors: {a: {endpoint: [c]}}",
      "mirrors.a replaces an earlier"
    ),
    ("configs: {a: {tls: {ca_file: /ca}}}\nconfigs: {a: {}}", "configs.a replaces an earlier"),
    ("mirrors: [hunter]\nmirrors: {}", "line 1: this mirrors section is ignored"),
  ])
  func mistakesAreNamedWithoutALogin(text: String, expected: String) {
    let message: String
    do { message = try RegistriesFileParser.parse(text).warnings.joined() } catch {
      message = "\(error)"
    }
    #expect(message.contains(expected))
    #expect(!message.contains("hunter"))
  }
}
