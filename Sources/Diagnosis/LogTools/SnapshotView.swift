import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesRules
import LogHistory
import YAMLDocument

/// `get` on the cluster as it was at a revision, printed as kubectl would.
public struct SnapshotView {
  public enum Format: String, CaseIterable, Sendable { case table, wide, yaml, json, name }

  public struct Result: Sendable {
    public var output: String
    /// For people, beside the output: that there is nothing, or what was not found.
    public var message: String?
    /// Whether an object asked for by name was not there.
    public var isMissing = false
    /// Whether the values of a Secret were redacted.
    public var isRedacted: Bool = false
  }

  public var source: any LogSource
  public var moment: LogMoment
  /// nil: all namespaces.
  public var namespace: String? = "default"
  public var selector: String?
  public var format: Format = .table

  public init(source: any LogSource, moment: LogMoment) {
    self.source = source
    self.moment = moment
  }

  private var revision: Revision { moment.revision }

  /// `resources` are one or several with commas, or `RESOURCE/NAME`.
  public func get(resources: String, names: [String]) async throws -> Result {
    let resolver = ResourceNames(source: source, revision: revision)
    var infos: [(ResourceInfo, [String])] = []
    if resources.contains("/") {
      for part in [resources] + names {
        let pieces = part.split(separator: "/", maxSplits: 1).map(String.init)
        guard pieces.count == 2 else {
          throw LogToolError(
            "\"\(part)\" has no name; use RESOURCE/NAME for every argument or for none")
        }
        infos.append((try await resolver.resource(pieces[0]), [pieces[1]]))
      }
    } else {
      infos = try await resolver.resources(resources).map { ($0, names) }
    }
    var result = Result(output: "")
    var all: [JSONValue] = []
    var missing: [String] = []
    var withheld: [String] = []
    for (info, names) in infos {
      let versions = try await self.versions(of: info, names: names, withheld: &withheld)
      if versions.contains(where: \.isRedacted) { result.isRedacted = true }
      var objects = versions.compactMap(\.object)
      if !names.isEmpty {
        let found = Dictionary(
          objects.map { ($0.at("metadata", "name")?.stringValue ?? "", $0) },
          uniquingKeysWith: { first, _ in first })
        objects = names.compactMap { found[$0] }
        missing += names.filter { found[$0] == nil }.map { name in
          let gvr = GroupVersionResource(
            group: info.group, version: info.version, resource: info.resource)
          return "\(gvr) \"\(name)\" not found at revision \(revision)"
        }
      }
      all += objects
      if format == .table || format == .wide, !objects.isEmpty {
        if !result.output.isEmpty { result.output += "\n" }
        result.output += table(objects, info: info, prefixed: infos.count > 1)
      }
    }
    switch format {
    case .table, .wide: break
    case .name:
      result.output = all.map { object in
        let kind = object["kind"]?.stringValue?.lowercased() ?? ""
        let group = (object["apiVersion"]?.stringValue ?? "").split(separator: "/")
        let suffix = group.count == 2 ? ".\(group[0])" : ""
        return TerminalText.escaped("\(kind)\(suffix)/\(object.meta.name)") + "\n"
      }.joined()
    case .yaml, .json:
      let isSingle = all.count == 1 && infos.count == 1 && infos[0].1.count == 1
      let value: JSONValue =
        isSingle
        ? all[0]
        : .object([
          "apiVersion": "v1", "items": .array(all), "kind": "List",
          "metadata": ["resourceVersion": ""],
        ])
      result.output = format == .yaml ? YAMLText.render(value) : PrettyJSON.render(value) + "\n"
    }
    result.isMissing = !missing.isEmpty || !withheld.isEmpty
    if !withheld.isEmpty {
      let scope = namespace.map { "namespace \($0)" } ?? "all namespaces"
      missing.append("you may not list \(withheld.joined(separator: ", ")) in \(scope)")
    }
    if !missing.isEmpty {
      result.message = missing.joined(separator: "\n")
    } else if all.isEmpty {
      let place = infos.contains { $0.0.namespaced } ? namespace.map { " in \($0) namespace" } : nil
      result.message = "No resources found\(place ?? "")."
      if place == nil { result.message = "No resources found" }
    }
    let unreadable = all.compactMap { object in
      Self.unreadableReason(of: object).map {
        TerminalText.escaped("secrets/\(object.meta.name) is unreadable: \($0)")
      }
    }
    if !unreadable.isEmpty {
      result.message = (unreadable + [result.message].compactMap(\.self)).joined(separator: "\n")
    }
    return result
  }

  private static func unreadableReason(of object: JSONValue) -> String? {
    guard object["kind"] == "Secret", object["apiVersion"] == "v1" else { return nil }
    return object[SecretRedaction.unreadableMember]?.stringValue
  }

  private func versions(of info: ResourceInfo, names: [String], withheld: inout [String])
    async throws -> [LoggedEvent]
  {
    let resource = ResourceNames.storageName(of: info)
    let namespace = info.namespaced ? namespace : nil
    let labels = try selector.map { try LabelSelector(parsing: $0) }
    guard !names.isEmpty, labels == nil, namespace != nil || !info.namespaced else {
      let page = try await source.allObjects(
        ObjectQuery(revision: revision, resource: resource, namespace: namespace, labels: labels))
      withheld += page.withheldResources
      return page.objects
    }
    var objects: [LoggedEvent?] = []
    for name in names {
      let key = ObjectReference(resource: resource, namespace: namespace, name: name).prefix
      objects.append(try await source.lastChange(of: key, notAfter: revision)?.event)
    }
    return objects.compactMap(\.self)
  }

  /// Ages are counted to the moment of the revision, not to now.
  private func table(_ objects: [JSONValue], info: ResourceInfo, prefixed: Bool) -> String {
    let now = Timestamp(milliseconds: Int64(clamping: moment.timeMilliseconds ?? 0))
    let columns = TablePrinter.columns(for: info)
    let shown = columns.indices.filter { format == .wide || columns[$0].priority == 0 }
    let withNamespace = info.namespaced && namespace == nil
    var header = shown.map { columns[$0].name.uppercased() }
    if withNamespace { header.insert("NAMESPACE", at: 0) }
    let rows = objects.map { object in
      let cells = TablePrinter.cells(for: object, resource: info, now: now)
      var row = shown.map { column in
        let cell = column < cells.count ? cells[column] : .null
        return cell.stringValue ?? (cell.isNull ? "<none>" : cell.text)
      }
      if prefixed, let first = row.first {
        row[0] = "\(info.singular)\(info.group.isEmpty ? "" : ".")\(info.group)/\(first)"
      }
      if withNamespace { row.insert(object.at("metadata", "namespace")?.stringValue ?? "", at: 0) }
      return row
    }
    return ColumnText.render(header: header, rows: rows)
  }
}

/// Indented JSON, four spaces as kubectl prints it, members sorted.
public enum PrettyJSON {
  public static func render(_ value: JSONValue) -> String {
    var output = ""
    write(value, indent: 0, into: &output)
    return output
  }

  private static func write(_ value: JSONValue, indent: Int, into output: inout String) {
    let margin = String(repeating: "    ", count: indent)
    switch value {
    case .object(let object) where !object.isEmpty:
      output += "{\n"
      for (position, key) in object.keys.sorted().enumerated() {
        output += "\(margin)    \(TerminalText.escaped(JSONValue.string(key).text)): "
        write(object[key] ?? .null, indent: indent + 1, into: &output)
        output += position < object.count - 1 ? ",\n" : "\n"
      }
      output += margin + "}"
    case .array(let array) where !array.isEmpty:
      output += "[\n"
      for (position, element) in array.enumerated() {
        output += margin + "    "
        write(element, indent: indent + 1, into: &output)
        output += position < array.count - 1 ? ",\n" : "\n"
      }
      output += margin + "]"
    default: output += TerminalText.escaped(value.text)
    }
  }
}
