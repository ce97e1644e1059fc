import ClusterConfiguration
import ClusterReader
import Foundation
import JSONDocument
import KubernetesCore
import YAMLDocument

/// The configuration of the source's control plane, as far as its objects show it.
struct SourceConfiguration {
  /// A value, and where it was found.
  typealias Evidence = (value: String, origin: String)
  /// The name has no dashes.
  typealias Flag = (name: String, value: String)

  /// k3s's names for flags of the API server and the controller manager.
  private static let k3sNames: [String: String] = ["service-cidr": "service-cluster-ip-range"]

  let isK3s: Bool
  let corefile: Corefile
  /// By upstream's flag name, without dashes. The first origin of a flag wins.
  private(set) var flags: [String: (values: [String], origin: String)] = [:]
  /// The arguments of k3s, and the names of its environment variables, by Node.
  private(set) var nodeFlags: [String: [Flag]] = [:]
  private(set) var nodeVariables: [String: [String]] = [:]
  private(set) var k3sServers: [String] = []
  /// The flags of kubeadm's components, by their origin.
  private(set) var componentFlags: [String: [Flag]] = [:]
  /// The fields of kubeadm's and kube-proxy's configurations that are set and not used, by origin.
  private(set) var unusedFields: [String: [String]] = [:]
  /// The names that kubeadm adds to the API server's certificate.
  private(set) var certificateNames: [String] = []
  /// The configuration that kubeadm gives to every kubelet.
  private(set) var kubeletConfiguration: JSONValue = .null
  private(set) var proxyConfiguration: JSONValue = .null

  init(_ objects: ObjectSet, version: ServerVersion) {
    for node in objects[.nodes].map(\.meta) {
      func parsed(_ key: String) -> JSONValue? {
        node.annotation(key).flatMap { try? JSONValue(parsing: $0) }
      }
      guard let arguments = parsed(K3s.argumentsAnnotation)?.arrayValue?.compactMap(\.stringValue)
      else { continue }
      nodeFlags[node.name] = Self.parse(arguments)
      nodeVariables[node.name] = parsed("k3s.io/node-env")?.objectValue?.keys.filter {
        $0 != "K3S_NODE_NAME"
      }
      if arguments.first == "server" { k3sServers.append(node.name) }
    }
    isK3s = version.gitVersion.contains("+k3s") || !nodeFlags.isEmpty
    func data(_ name: String) -> [String: String] {
      objects.object(.configMaps, name, in: systemNamespace)
        .map { CoreV1.ConfigMap($0).data.dictionary } ?? [:]
    }
    corefile = Corefile(
      data("coredns")["Corefile"] ?? "", imports: data("coredns-custom"),
      nodeHosts: data("coredns")["NodeHosts"] ?? "", nodes: objects[.nodes].map { CoreV1.Node($0) })

    for server in k3sServers {
      add((nodeFlags[server] ?? []).map(Self.upstreamFlag), origin: "the arguments of k3s")
    }
    for pod in objects[.pods] where pod.meta.namespace == systemNamespace && pod.meta.isMirrorPod {
      for container in CoreV1.Pod(pod).spec.containers {
        let flags = Self.parse(container.command + container.args)
        if pod.meta.label("tier") == "control-plane" {
          componentFlags[container.name, default: []] += flags
        }
        if ["kube-apiserver", "kube-controller-manager"].contains(container.name) {
          add(flags, origin: "the flags of \(container.name)")
        }
      }
    }
    kubeletConfiguration =
      data("kubelet-config")["kubelet"].flatMap { try? YAMLReader.read(Array($0.utf8)).value }
      ?? .null
    let kubeadm = data("kubeadm-config")["ClusterConfiguration"]
      .flatMap { try? YAMLReader.read(Array($0.utf8)).value }
    let fields = [
      ("cluster-cidr", "podSubnet"), ("service-cluster-ip-range", "serviceSubnet"),
      ("cluster-domain", "dnsDomain"),
    ]
    add(
      fields.compactMap { flag, field in
        kubeadm?.at("networking", field)?.stringValue.map { (flag, $0) }
      }, origin: "the ConfigMap kubeadm-config")
    add(corefile.domain.map { [("cluster-domain", $0)] } ?? [], origin: "the Corefile")
    if let kubeadm { readComponents(kubeadm) }
    let proxy = data("kube-proxy")["config.conf"].flatMap {
      try? YAMLReader.read(Array($0.utf8)).value
    }
    proxyConfiguration = proxy ?? .null
    unusedFields["ConfigMap kube-proxy"] = (proxy?.objectValue ?? [:]).filter { key, value in
      !["apiVersion", "kind", "clusterCIDR", "clientConnection"].contains(key)
        && !Self.isZero(value)
    }.map(\.0)
  }

  /// Whether a value is one that Go writes out for an unset field.
  private static func isZero(_ value: JSONValue) -> Bool {
    value.objectValue?.allSatisfy { isZero($0.1) }
      ?? ([.null, "", "0", "0s", 0, false] as [JSONValue]).contains(value)
  }

  private mutating func readComponents(_ kubeadm: JSONValue) {
    for path in [["apiServer"], ["controllerManager"], ["scheduler"], ["etcd", "local"]] {
      // A map until v1beta3, and a list since.
      let extra = kubeadm.at(path: path + ["extraArgs"])
      var flags: [Flag] = (extra?.objectValue ?? [:]).map { ($0.0, $0.1.stringValue ?? "") }
      flags += (extra?.arrayValue ?? []).map {
        ($0["name"]?.stringValue ?? "", $0["value"]?.stringValue ?? "")
      }
      componentFlags["\(path[0]).extraArgs"] = flags
      if path == ["apiServer"] { add(flags, origin: "the ConfigMap kubeadm-config") }
    }
    certificateNames =
      kubeadm.at("apiServer", "certSANs")?.arrayValue?.compactMap(\.stringValue) ?? []
    if let endpoint = kubeadm["controlPlaneEndpoint"]?.stringValue, !endpoint.isEmpty {
      certificateNames.append(HostPort(endpoint)?.host ?? endpoint)
      unusedFields["ConfigMap kubeadm-config"] = ["controlPlaneEndpoint"]
    }
  }

  /// Returns the paths on the hosts that nothing maintains after the move.
  func retiredPaths(nodes: [CoreV1.Node], kubelets: [String: JSONValue]) -> [String] {
    var sockets = nodes.compactMap {
      $0.metadata.annotation("kubeadm.alpha.kubernetes.io/cri-socket")
    }
    sockets += kubelets.values.compactMap { $0["containerRuntimeEndpoint"]?.stringValue }
    sockets += nodeFlags.values.flatMap { $0.values(of: "container-runtime-endpoint") }
    var paths = sockets.map { $0.replacing("unix://", with: "") }.filter { $0.count > 1 }
    if nodes.contains(where: { $0.status.nodeInfo.containerRuntimeVersion.hasPrefix("docker:") }) {
      paths += ["/run/docker.sock", "/var/lib/docker"]
    }
    paths += nodeFlags.values.flatMap { $0.values(of: "kubelet-arg").map(Self.split) }
      .values(of: "root-dir").filter { $0.count > 1 && $0 != "/var/lib/kubelet" }
    guard isK3s else {
      return paths + [
        "/run/containerd", "/run/crio", "/var/lib/containerd", "/etc/kubernetes", "/var/lib/etcd",
      ]
    }
    let roots = Set(
      nodeFlags.values.flatMap { $0.values(of: "data-dir") + $0.values(of: "d") } + [
        "/var/lib/rancher/k3s"
      ])
    return paths + ["/run/k3s", "/etc/rancher/k3s"]
      + roots.flatMap { ["\($0)/agent", "\($0)/data", "\($0)/server"] }
  }

  /// Returns the values of a flag, separated by commas.
  subscript(flag: String) -> Evidence? {
    flags[flag].map { ($0.values.joined(separator: ","), $0.origin) }
  }

  func isSet(_ flag: String) -> Bool { self[flag].map { $0.value != "false" } ?? false }

  var embedsFlannel: Bool { isK3s && self["flannel-backend"]?.value != "none" }

  func usesServiceLB(_ objects: ObjectSet) -> Bool {
    objects[.daemonSets].contains { $0.meta.label(K3s.serviceLabel) != nil }
      || isK3s && self["disable"]?.value.split(separator: ",").contains("servicelb") != true
  }

  private mutating func add(_ found: [Flag], origin: String) {
    for (name, values) in Dictionary(grouping: found, by: \.name) where flags[name] == nil {
      var seen: Set<String> = [""]
      let distinct = values.map(\.value).filter { seen.insert($0).inserted }
      if !distinct.isEmpty { flags[name] = (distinct, origin) }
    }
  }

  /// Reads `--name=value`, `--name value` and `--name`.
  private static func parse(_ arguments: [String]) -> [Flag] {
    var (flags, rest) = ([Flag](), arguments[...])
    while let argument = rest.popFirst() {
      guard argument.hasPrefix("-") else { continue }
      var flag = split(argument)
      // The value of `--kube-apiserver-arg` may be a flag itself.
      if !argument.contains("="), let next = rest.first,
        !next.hasPrefix("--") && !(next.hasPrefix("-") && next.count == 2)
          || flag.name.hasSuffix("-arg")
      {
        flag.value = next
        rest.removeFirst()
        // k3s has split such a value at its equals sign.
        if next.hasPrefix("--"), !next.contains("="), let last = rest.first, !last.hasPrefix("--") {
          flag.value += "=" + last
          rest.removeFirst()
        }
      }
      flags.append(flag)
    }
    return flags
  }

  static func split(_ flag: String) -> Flag {
    let parts = flag.drop { $0 == "-" }
      .split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
    return (String(parts[0]), parts.count == 2 ? String(parts[1]) : "true")
  }

  private static func upstreamFlag(_ flag: Flag)
    -> Flag
  {
    flag.name == "kube-apiserver-arg"
      ? split(flag.value) : (k3sNames[flag.name] ?? flag.name, flag.value)
  }
}

extension [SourceConfiguration.Flag] {
  func values(of name: String) -> [String] { filter { $0.name == name }.map(\.value) }

  /// Returns the values of a flag that also takes several between commas.
  func items(of name: String) -> [String] {
    values(of: name).flatMap { $0.split(whereSeparator: ", ".contains).map(String.init) }
  }
}
