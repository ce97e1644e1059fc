import JSONDocument
import KubernetesCore

extension Validation.Checker {
  /// Addresses that no endpoint may have.
  mutating func notSpecial(_ value: JSONValue?, _ field: String) {
    guard let ip = IPAddress(value?.stringValue ?? "") else { return }
    if ip.isUnspecified {
      add(
        .invalid(
          field, value, "may not be unspecified (\(value?.stringValue ?? ""))"))
    }
    if ip.isLoopback {
      add(
        .invalid(field, value, "may not be in the loopback range (127.0.0.0/8, ::1/128)"))
    }
    if ip.isLinkLocal {
      add(
        .invalid(field, value, "may not be in the link-local range (169.254.0.0/16, fe80::/10)"))
    }
    if ip.isLinkLocalMulticast {
      add(
        .invalid(
          field, value, "may not be in the link-local multicast range (224.0.0.0/24, ff02::/10)"))
    }
  }

  mutating func endpoints() {
    for (index, subset) in (object["subsets"]?.arrayValue ?? []).enumerated() {
      let field = "subsets[\(index)]"
      let ready = subset["addresses"]?.arrayValue ?? []
      let notReady = subset["notReadyAddresses"]?.arrayValue ?? []
      if ready.isEmpty, notReady.isEmpty {
        add(.required(field, "must specify `addresses` or `notReadyAddresses`"))
      }
      for (list, addresses) in [("addresses", ready), ("notReadyAddresses", notReady)] {
        for (position, entry) in addresses.enumerated() {
          let place = "\(field).\(list)[\(position)].ip"
          address(entry["ip"], place)
          let owner = "\(field).\(list)[\(position)]"
          if let host = entry["hostname"]?.stringValue, !host.isEmpty {
            add(NameRules.dns1123Label(host), "\(owner).hostname", .string(host))
          }
          if let node = entry["nodeName"]?.stringValue {
            add(NameRules.dns1123Subdomain(node), "\(owner).nodeName", .string(node))
          }
          if IPAddress(entry["ip"]?.stringValue ?? "") == nil {
            // Upstream looks at them twice.
            add(.invalid(place, entry["ip"] ?? "", "must be a valid IP address"))
          }
          notSpecial(entry["ip"], place)
        }
      }
      let ports = subset["ports"]?.arrayValue ?? []
      for (position, port) in ports.enumerated() {
        let place = "\(field).ports[\(position)]"
        if ports.count > 1 { _ = required(port["name"], "\(place).name") }
        if let name = port["name"]?.stringValue, !name.isEmpty {
          add(NameRules.dns1123Label(name), "\(place).name", .string(name))
        }
        self.port(port["port"] ?? 0, "\(place).port")
        oneOf(port["protocol"], "\(place).protocol", ["SCTP", "TCP", "UDP"])
        if let application = port["appProtocol"]?.stringValue {
          add(
            NameRules.qualifiedName(application), "\(place).appProtocol", .string(application))
        }
      }
    }
  }

  mutating func endpointSlice() {
    let type = object["addressType"]?.stringValue ?? ""
    if type.isEmpty {
      add(.required("addressType"))
    } else {
      oneOf(object["addressType"], "addressType", ["FQDN", "IPv4", "IPv6"])
    }
    var names: Set<String> = []
    let ports = object["ports"]?.arrayValue ?? []
    if ports.count > 20000 { add(.tooMany("ports", ports.count, maximum: 20000)) }
    for (index, port) in ports.enumerated() {
      let name = port["name"]?.stringValue ?? ""
      if !name.isEmpty {
        add(NameRules.dns1123Label(name), "ports[\(index)].name", .string(name))
      }
      if !names.insert(name).inserted { add(.duplicate("ports[\(index)].name", .string(name))) }
      oneOf(port["protocol"], "ports[\(index)].protocol", ["SCTP", "TCP", "UDP"])
      if let application = port["appProtocol"]?.stringValue {
        add(
          NameRules.qualifiedName(application), "ports[\(index)].appProtocol",
          .string(application))
      }
    }
    // Those that stay were found valid, for the type that the slice had then.
    let endpoints =
      object["endpoints"] == old?["endpoints"] ? [] : object["endpoints"]?.arrayValue ?? []
    if endpoints.count > 1000 { add(.tooMany("endpoints", endpoints.count, maximum: 1000)) }
    for (index, endpoint) in endpoints.enumerated() {
      let field = "endpoints[\(index)]"
      let addresses = endpoint["addresses"]?.arrayValue ?? []
      if addresses.isEmpty {
        add(.required("\(field).addresses", "must contain at least 1 address"))
      } else if addresses.count > 100 {
        add(.tooMany("\(field).addresses", addresses.count, maximum: 100))
      }
      for (position, value) in addresses.enumerated() {
        sliceAddress(value, type: type, "\(field).addresses", position)
      }
      if let node = endpoint["nodeName"]?.stringValue {
        add(NameRules.dns1123Subdomain(node), "\(field).nodeName", .string(node))
      }
      if let host = endpoint["hostname"]?.stringValue {
        add(NameRules.dns1123Label(host), "\(field).hostname", .string(host))
      }
      endpointHints(endpoint["hints"], "\(field).hints")
    }
  }

  /// How many zones or nodes an endpoint may be meant for.
  private static let maximumHints = 8

  private mutating func endpointHints(_ hints: JSONValue?, _ field: String) {
    for list in ["forZones", "forNodes"] {
      let entries = hints?[list]?.arrayValue ?? []
      guard entries.count <= Self.maximumHints else {
        add(.tooMany("\(field).\(list)", entries.count, maximum: Self.maximumHints))
        continue
      }
      var names: Set<String> = []
      for (index, entry) in entries.enumerated() {
        let name = entry["name"]?.stringValue ?? ""
        let place = "\(field).\(list)[\(index)].name"
        if !names.insert(name).inserted { add(.duplicate(place, .string(name))) }
        add(
          list == "forZones" ? NameRules.labelValue(name) : NameRules.dns1123Subdomain(name),
          place, .string(name))
      }
    }
  }

  /// A domain below another one, which may end in a dot.
  private mutating func fullName(_ text: String, _ field: String) {
    guard required(.string(text), field) else { return }
    let name = text.hasSuffix(".") ? String(text.dropLast()) : text
    let problems = NameRules.dns1123Subdomain(name)
    add(problems, field, .string(name))
    guard problems.isEmpty else { return }
    let labels = name.split(separator: ".").map(String.init)
    if labels.count < 2 {
      add(
        .invalid(
          field, .string(name), "should be a domain with at least two segments separated by dots"))
    }
    for label in labels { add(NameRules.dns1123Label(label), field, .string(label)) }
  }

  private mutating func sliceAddress(
    _ value: JSONValue, type: String, _ field: String, _ position: Int
  ) {
    let place = "\(field)[\(position)]"
    guard type == "IPv4" || type == "IPv6" else {
      if type == "FQDN" { fullName(value.stringValue ?? "", place) }
      return
    }
    let text = value.stringValue ?? ""
    let problems = IPAddress.canonicalProblems(text)
    add(problems, place, value)
    guard problems.isEmpty, let parsed = IPAddress(text) else { return }
    if parsed.isIPv6 != (type == "IPv6") {
      add(.invalid(field, value, "must be an \(type) address"))
    } else {
      notSpecial(value, place)
    }
  }
}
