import Foundation
import JSONDocument
import Kubelet
import KubernetesCore

/// A word of a workload's configuration that could be the address of a Service.
struct ServiceAddress: Hashable {
  /// The parts of a variable's name that mark its value as a host.
  private static let hostWords: [String] = ["HOST", "ADDR", "URL", "SERVER", "ENDPOINT", "SERVICE"]
  /// The variables that name the program's own host.
  private static let ownHostWords: [String] = [
    "VIRTUAL", "LISTEN", "BIND", "NODE", "PUBLIC", "EXTERNAL", "ADVERTISE", "ALLOWED", "APP_HOST",
  ]
  /// The variables in which `name:number` is no address.
  private static let pairWords: [String] = [
    "IMAGE", "TAG", "VERSION", "USER", "OWNER", "AUTH", "CRED", "PASS", "MODEL", "LIMIT", "MAP",
  ]
  private static let placeholders: Set<String> = [
    "localhost", "none", "null", "true", "false", "auto", "disabled", "changeme", "host",
  ]
  /// The URL schemes whose authority is a host, each with its default port or 0.
  private static let schemes: [String: Int64] = [
    "http": 80, "https": 443, "ws": 80, "wss": 443, "redis": 6379, "rediss": 0, "postgres": 0,
    "postgresql": 0, "mysql": 0, "mariadb": 0, "mongodb": 0, "amqp": 0, "amqps": 0, "nats": 0,
    "grpc": 0, "tcp": 0, "ldap": 0, "ldaps": 0, "smtp": 0, "mqtt": 0,
  ]
  /// Larger values are data, not configuration.
  private static let maximumBytes: Int = 16 << 10

  var service: Subject
  /// As it is written.
  var host: String
  var port: Int64?
  /// The variable or key that has it; empty for an argument.
  var source: String
  /// Whether the text is a host for certain, also if no Service has that name.
  var isCertain: Bool

  var isQualified: Bool { host.split(separator: ".").count > 2 }

  static func all(in setting: Setting, namespace: String) -> [ServiceAddress] {
    let (text, name) = (setting.text, setting.name.uppercased())
    guard text.utf8.count <= maximumBytes else { return [] }
    let isHost = hostWords.contains(where: name.contains)
    return text.split { !($0.isASCII && ($0.isLetter || $0.isNumber || "-.:".contains($0))) }
      .compactMap { word in
        let parts = word.split(separator: ":")
        let labels = (parts.first ?? "").split(separator: ".").map(String.init)
        let port = parts.count == 2 ? Int64(parts[1]) : nil
        let (lead, rest) = (text[..<word.startIndex], text[word.endIndex...])
        guard let first = labels.first, labels.count < 3 || labels[2] == "svc",
          isHost || port != nil || labels.count > 1 || lead.hasSuffix("//") || lead.hasSuffix("@"),
          !isUserInformation(before: rest)
        else { return nil }
        let defaultPort = scheme(before: lead).flatMap { schemes[$0] }
        let isItem =
          !name.isEmpty && (lead.isEmpty || lead.hasSuffix(",")) && (rest.first ?? ",") == ","
        let isPair = port ?? 0 >= 80 && (isHost || !pairWords.contains(where: name.contains))
        let isValue =
          labels.count > 2 || isItem && (isPair || name.hasSuffix("_HOST") || name == "PGHOST")
        let isWhole = rest.first.map { !"$_{%<*".contains($0) } ?? true
        let isCertain =
          !setting.isFile && (defaultPort != nil || isValue) && isWhole
          && (parts.count == 1 || port != nil) && first.first?.isLowercase == true
          && !placeholders.contains(first) && !ownHostWords.contains(where: name.contains)
        return ServiceAddress(
          service: Subject(
            .services, namespace: labels.count > 1 ? labels[1] : namespace, name: first),
          host: labels.joined(separator: "."),
          port: port ?? (isCertain && !word.hasSuffix(":") && defaultPort != 0 ? defaultPort : nil),
          source: setting.name, isCertain: isCertain)
      }
  }

  private static func isUserInformation(before rest: Substring) -> Bool {
    rest.prefix(128).prefix { !$0.isWhitespace && !"/,;'\"".contains($0) }.contains("@")
  }

  /// Returns the scheme of the URL whose host follows `lead`.
  private static func scheme(before lead: Substring) -> String? {
    let parts = lead.suffix(256).split(separator: "/", omittingEmptySubsequences: false).suffix(3)
    guard parts.count == 3, let head = parts.first, head.hasSuffix(":"), let user = parts.last,
      parts[parts.startIndex + 1].isEmpty, user.isEmpty || user.hasSuffix("@")
    else { return nil }
    return String(head.dropLast().reversed().prefix(while: \.isLetter).reversed())
  }
}

/// An argument, a variable or a file of a workload.
struct Setting {
  /// Empty for an argument.
  var name: String
  var text: String
  var isFile: Bool = false
}

extension StateReader {
  /// Returns a workload's expanded arguments, probe commands and variables, and ConfigMap files.
  func settings(of workload: PodSource) -> [Setting] {
    shared("settings", of: workload) { workload in
      func data(_ name: String) -> [(key: String, value: String)] {
        let map = object(Subject(.configMaps, namespace: workload.subject.namespace, name: name))
        return CoreV1.ConfigMap(map ?? .null).data.dictionary.sorted { $0.key < $1.key }
      }
      var all: [Setting] = []
      for container in workload.spec.initContainers + workload.spec.containers {
        let variables = environment(of: container, in: workload)
        let words = (container.command + container.args).map {
          ContainerPreparation.expand($0, with: variables)
        }
        all += (words + container.probeCommands.joined()).map { Setting(name: "", text: $0) }
        all += variables.sorted { $0.key < $1.key }.map {
          Setting(name: $0, text: $1, isFile: $1.dropLast().contains("\n"))
        }
      }
      for file in workload.spec.volumes.flatMap(\.fileReferences) where file.kind == .configMap {
        all += data(file.name).filter { file.keys.isEmpty || file.keys.contains($0.key) }
          .map { Setting(name: $0, text: $1, isFile: true) }
      }
      return all
    }
  }

  /// Whether something suggests that a missing Service is needed: a workload of its name, or a
  /// Service of a similar name or in another namespace. Charts often name disabled features.
  func expects(_ service: Subject) -> Bool {
    let name = service.name
    let hasWorkload = podSources(in: service.namespace).contains {
      $0.subject.name == name || $0.template.metadata.labels.dictionary.values.contains(name)
    }
    return hasWorkload
      || candidates(Subject(.services)).contains {
        $0.name == name
          || $0.namespace == service.namespace && abs($0.name.count - name.count) < 2
            && Array($0.name).difference(from: Array(name)).count < 3
      }
  }

  /// Returns the possible addresses in a workload's settings. `DB_PORT` completes `DB_HOST`.
  func addresses(in workload: PodSource) -> [ServiceAddress] {
    shared("addresses", of: workload) { workload in
      let settings = settings(of: workload)
      var seen: Set<ServiceAddress> = []
      return settings.flatMap { ServiceAddress.all(in: $0, namespace: workload.subject.namespace) }
        .map { address in
          guard address.port == nil, address.source.hasSuffix("HOST") else { return address }
          var address = address
          let name = address.source.dropLast("HOST".count) + "PORT"
          address.port = settings.first { $0.name == name }.flatMap { Int64($0.text) }
          return address
        }.filter { seen.insert($0).inserted }
    }
  }
}
