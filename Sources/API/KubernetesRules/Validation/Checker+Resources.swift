import JSONDocument
import KubernetesCore

/// What containers, and pods as a whole, ask for and are held to.
extension Validation.Checker {
  private static let containerResources: Set<String> = ["cpu", "memory", "ephemeral-storage"]
  static let countedResources: Set<String> = [
    "pods", "services", "replicationcontrollers", "resourcequotas", "secrets", "configmaps",
    "persistentvolumeclaims", "services.nodeports", "services.loadbalancers",
  ]

  /// Kubernetes' own names are those without a domain, and those of its domain.
  static func isNative(_ name: String) -> Bool {
    !name.utf8.contains(UInt8(ascii: "/")) || name.contains("kubernetes.io/")
  }

  /// Devices and the like, of which there is only a whole number.
  static func isExtended(_ name: String) -> Bool {
    !isNative(name) && !name.hasPrefix("requests.")
      && NameRules.qualifiedName("requests.\(name)").isEmpty
  }

  /// Names that need no domain.
  static func isStandard(_ name: String) -> Bool { name == "storage" || isStandardQuota(name) }

  /// An amount of the resource of this name: whole where there are no parts of it.
  @discardableResult
  mutating func amount(_ value: JSONValue, of name: String, _ field: @autoclosure () -> String)
    -> Quantity?
  {
    guard let quantity = value.quantity else { return nil }
    if quantity.isNegative {
      add(.invalid(field(), value, "must be greater than or equal to 0"))
    }
    if !quantity.isInteger, Self.countedResources.contains(name) || Self.isExtended(name) {
      add(.invalid(field(), value, "must be an integer"))
    }
    return quantity
  }

  /// - Parameter ofPod: whether they are those of a pod as a whole, which names fewer (KEP-2837).
  mutating func resources(_ value: JSONValue?, _ field: String, ofPod: Bool = false) {
    let limits = value?["limits"]?.objectValue ?? [:]
    let requests = value?["requests"]?.objectValue ?? [:]
    var names: Set<String> = []
    for (list, amounts) in [("limits", limits), ("requests", requests)] {
      for (name, amount) in amounts {
        names.insert(name)
        func place() -> String { "\(field).\(list)[\(name)]" }
        if ofPod { podResourceName(name, place()) } else { containerResourceName(name, place()) }
        guard let quantity = self.amount(amount, of: name, place()) else { continue }
        if list == "requests" { request(amount, quantity, of: name, limits[name], field) }
        if name.hasPrefix("hugepages-"), !Self.isWhole(quantity, pages: name.dropFirst(10)) {
          add(.invalid(place(), amount, "\(quantity) is not positive integer multiple of \(name)"))
        }
      }
    }
    if names.contains(where: { $0.hasPrefix("hugepages-") }), names.isDisjoint(with: Self.resizable)
    {
      add(.forbidden(field, "HugePages require cpu or memory"))
    }
  }

  /// What is asked for is within its limit; of some resources it is the limit.
  private mutating func request(
    _ shown: JSONValue, _ amount: Quantity, of name: String, _ bound: JSONValue?, _ field: String
  ) {
    let isFixed = !Self.isNative(name) || name.hasPrefix("hugepages-")
    if let text = bound?.stringValue, let limit = Quantity(parsing: text) {
      if isFixed, amount != limit {
        add(.invalid("\(field).requests", shown, "must be equal to \(name) limit of \(text)"))
      } else if amount > limit {
        add(
          .invalid(
            "\(field).requests", shown, "must be less than or equal to \(name) limit of \(text)"))
      }
    } else if isFixed {
      add(.required("\(field).limits", "Limit must be set for non overcommitable resources"))
    }
  }

  /// What can change while a container runs.
  static let resizable: Set<String> = ["cpu", "memory"]

  private static func isWhole(_ amount: Quantity, pages size: Substring) -> Bool {
    guard let size = Quantity(parsing: String(size)), size > .zero, !amount.isNegative else {
      return false
    }
    return amount.value % size.value == 0
  }

  /// A name with a domain, or one of Kubernetes' own.
  mutating func resourceName(_ name: String, _ field: @autoclosure () -> String) {
    let problems = NameRules.qualifiedName(name)
    add(problems, field(), .string(name))
    if problems.isEmpty, !name.utf8.contains(UInt8(ascii: "/")), !Self.isStandard(name) {
      add(.invalid(field(), .string(name), "must be a standard resource type or fully qualified"))
    }
  }

  mutating func containerResourceName(_ name: String, _ field: @autoclosure () -> String) {
    resourceName(name, field())
    if !name.utf8.contains(UInt8(ascii: "/")) {
      let isPages = name.hasPrefix("hugepages-")
      if !Self.containerResources.contains(name), !isPages {
        add(.invalid(field(), .string(name), "must be a standard resource for containers"))
      }
    } else if !Self.isNative(name), !Self.isExtended(name) {
      add(.invalid(field(), .string(name), "doesn't follow extended resource name standard"))
    }
  }

  private mutating func podResourceName(_ name: String, _ field: @autoclosure () -> String) {
    let before = errors.count
    resourceName(name, field())
    if errors.count == before, !Self.resizable.contains(name), !name.hasPrefix("hugepages-") {
      add(.notSupported(field(), .string(name), ["cpu", "hugepages-", "memory"]))
    }
  }

  /// A pod as a whole has at least what its containers ask for, and no container may have more.
  mutating func podResources(_ spec: JSONValue, _ field: String) {
    guard let resources = spec["resources"] else { return }
    if spec.at("os", "name") == "windows" {
      return add(.forbidden(field, "may not be set for a windows pod"))
    }
    if !(resources["claims"]?.arrayValue ?? []).isEmpty {
      add(.forbidden("\(field).claims", "claims may not be set for Resources at pod-level"))
    }
    self.resources(resources, field, ofPod: true)
    claims(of: resources, "\(field).claims", spec: spec)
    let containers = spec["containers"]?.arrayValue ?? []
    for side in [PodResources.Side.requests, .limits] {
      let kind = side.rawValue
      let totals = PodResources.ofContainers(in: spec, side)
      for (name, value) in resources[kind]?.objectValue ?? [:] {
        guard let amount = value.quantity else { continue }
        // Of limits only pages add up: more processors than there are can be promised.
        let addsUp = side == .requests || name.hasPrefix("hugepages-")
        if addsUp, let total = totals[name], total > amount {
          add(
            .invalid(
              "\(field).\(kind)[\(name)]", value,
              "must be greater than or equal to aggregate container \(kind) of \(total)"))
        }
        guard side == .limits else { continue }
        for (index, container) in containers.enumerated() {
          guard let limit = container.at("resources", kind, name), let quantity = limit.quantity,
            quantity > amount
          else { continue }
          add(
            .invalid(
              "\(field).containers[\(index)][\(name)].limits", limit,
              "must be less than or equal to pod limits of \(amount)"))
        }
      }
    }
  }

  /// How a container is given more while it runs.
  mutating func resizePolicy(_ value: JSONValue?, _ field: String, spec: JSONValue) {
    var seen: Set<String> = []
    for (index, policy) in (value?.arrayValue ?? []).enumerated() {
      let name = policy["resourceName"]?.stringValue ?? ""
      if !seen.insert(name).inserted { add(.duplicate("\(field)[\(index)]", .string(name))) }
      // Otherwise upstream names the list, not the policy.
      if required(.string(name), field) { oneOf(.string(name), field, ["cpu", "memory"]) }
      let restart = policy["restartPolicy"]?.stringValue ?? ""
      if required(.string(restart), field) {
        oneOf(.string(restart), field, ["NotRequired", "RestartContainer"])
      }
      if spec["restartPolicy"] == "Never", restart != "NotRequired" {
        add(
          .invalid(
            field, .string(restart), "must be 'NotRequired' when pod `restartPolicy` is 'Never'"))
      }
    }
  }
}
