import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesRules
import KubernetesSchema

extension Registry {
  /// Server-side apply: creates the object, or lays the configuration over it.
  ///
  /// - Returns: the object, and whether it is new.
  /// - Throws: 409 with a cause for each field that another manager owns and that would change.
  public func apply(
    _ info: ResourceInfo, namespace: String?, name: String, configuration: JSONValue, force: Bool,
    subresource: String = "", context: RequestContext
  ) async throws(APIStatus) -> (object: StoredObject, isCreated: Bool) {
    let sent = configuration
    // Numbers such as 2.0 are whole ones.
    var configuration = info.custom == nil ? GoConversion.withWholeNumbers(sent) : sent
    try checkConfiguration(&configuration, info, namespace: namespace, name: name)
    let manager = fieldManager(info, subresource: subresource)
    guard let manager else {
      throw APIStatus(
        code: 415, reason: "UnsupportedMediaType",
        message: "\(info.gvr) has no schema for server-side apply")
    }
    let type = "\(info.group)/\(info.version), Kind=\(info.kind)"
    try Self.check(
      declared(sent["metadata"]?.objectValue == nil ? sent : configuration, info), by: manager,
      "\(sent.meta.namespace)/\(sent.meta.name); \(type)")
    let wanted = configuration
    let write = write(info, subresource: subresource, context)
    for attempt in 0..<5 {
      if attempt > 0 { try await barrier() }
      let key = key(info, namespace: namespace, name: name)
      if try await entry(key) == nil {
        guard subresource.isEmpty else { throw .notFound(info.gvr, name: name) }
        try Self.checkName(configuration.meta.name, is: name)
        if !configuration.meta.uid.isEmpty {
          throw .conflict(
            info.gvr, name: name,
            "uid mismatch: the provided object specified uid \(configuration.meta.uid), "
              + "and no existing object was found")
        }
        var object = try applied(
          wanted, sent: sent, to: manager.empty, manager, info, force: force, isCreation: true,
          write)
        try context.judgeRepeatedKeys()
        object.set(.string(name), at: "metadata", "name")
        // Which version somebody saw is of no interest where there is none, but has to be one.
        let version = object.meta.resourceVersion
        guard version.isEmpty || Revision(version) != nil else {
          throw .withoutReason(APIStatus.numberProblem(version))
        }
        object.set(nil, at: "metadata", "resourceVersion")
        do throws(APIStatus) {
          return (
            try await create(
              info, namespace: namespace, object: object, context: context, isApply: true), true
          )
        } catch {
          // Somebody else was faster: then it is an update.
          guard error.reason == "AlreadyExists", attempt < 4 else { throw error }
          continue
        }
      }
      let object = try await modify(
        info, namespace: namespace, name: name, verb: "apply", subresource: subresource,
        attempts: 5, expected: nil, context: context, isApply: true
      ) { (current: JSONValue) throws(APIStatus) in
        let result = try self.applied(
          wanted, sent: sent, to: current, manager, info, force: force, isCreation: false, write)
        try context.judgeRepeatedKeys()
        // An object that is there has its name already, unless it is to lose it; conflicts are told of
        // first.
        if !wanted.meta.name.isEmpty || result.meta.name.isEmpty {
          try Self.checkName(wanted.meta.name, is: name)
        }
        return result
      }
      return (object, false)
    }
    throw .internalError("the object was repeatedly created and deleted during the apply; try again")
  }

  /// - Parameter shown: what is configured, and its type, as upstream names them.
  /// - Throws: 500 where a configuration doesn't fit its type.
  static func check(_ configuration: JSONValue, by manager: FieldManager, _ shown: String)
    throws(APIStatus)
  {
    do throws(FieldMismatch) {
      try manager.check(configuration)
    } catch {
      throw .withoutReason("failed to create typed patch object (\(shown)): \(error)")
    }
  }

  /// Returns the part of an object that must fit the schema. Other fields merge as untyped ones.
  private func declared(_ object: JSONValue, _ info: ResourceInfo) -> JSONValue {
    guard configuration.keepsUnknownFields, info.custom == nil else { return object }
    var known = object
    return FieldValidation.prune(&known, resource: info).mismatch == nil ? known : object
  }

  private func checkConfiguration(
    _ configuration: inout JSONValue, _ info: ResourceInfo, namespace: String?, name: String
  ) throws(APIStatus) {
    let kind = configuration["kind"]?.stringValue ?? ""
    let apiVersion = configuration["apiVersion"]?.stringValue ?? ""
    guard kind == info.kind, apiVersion == info.gvr.apiVersion else {
      let version = apiVersion.contains("/") ? apiVersion : "/\(apiVersion)"
      throw .badRequest("invalid object type: \(version), Kind=\(kind)")
    }
    if configuration.at("metadata", "managedFields").map({ !$0.isNull }) ?? false {
      throw .badRequest("metadata.managedFields must be nil")
    }
    try checkNamespace(of: &configuration, info, requested: namespace)
  }

  private func applied(
    _ configuration: JSONValue, sent: JSONValue, to live: JSONValue, _ manager: FieldManager,
    _ info: ResourceInfo, force: Bool, isCreation: Bool, _ write: FieldManager.Write
  ) throws(APIStatus) -> JSONValue {
    if !isCreation, let problem = manager.problem(ofUnmanaged: declared(live, info)) {
      let type = "\(info.group)/\(info.version), Kind=\(info.kind)"
      throw .withoutReason(
        "failed to create manager for existing fields: failed to convert new object "
          + "(\(live.meta.namespace)/\(live.meta.name); \(type)) to smd typed: \(problem)")
    }
    var result: JSONValue
    do throws(FieldManager.Conflicts) {
      guard
        let applied = try manager.applyForClient(
          configuration, sent: sent, to: live, force: force, isCreation: isCreation, write)
      else { return live }
      result = applied
    } catch {
      throw Self.status(error.conflicts)
    }
    let managedFields = result.at("metadata", "managedFields")
    result.set(nil, at: "metadata", "managedFields")
    let findings = FieldValidation.prune(
      &result, resource: info, stored: nil, keepsUnknown: self.configuration.keepsUnknownFields)
    if let mismatch = findings.mismatch {
      guard info.custom == nil else {
        throw FieldValidation.decodingError(mismatch, resource: info)
      }
      let type = "\(info.group)/\(info.version), Kind=\(info.kind)"
      throw .withoutReason(
        "failed to convert new object (\(sent.meta.namespace)/\(configuration.meta.name); \(type)) to proper "
          + "version: unable to convert unstructured object to \(type): "
          + GoConversion.problem(ofReading: mismatch.message))
    }
    let problems =
      info.custom?.problemsOfNulls(in: result, old: isCreation ? nil : live) ?? []
    guard problems.isEmpty else {
      throw .invalid(
        kind: info.kind, group: info.group, name: isCreation ? configuration.meta.name : live.meta.name,
        errors: problems)
    }
    result.set(managedFields, at: "metadata", "managedFields")
    return result
  }

  static func status(_ conflicts: [FieldManager.Conflict]) -> APIStatus {
    let message: String
    if conflicts.count == 1, let conflict = conflicts.first {
      message = "Apply failed with 1 conflict: conflict with \(conflict.manager): \(conflict.path)"
    } else {
      var managers: [String] = []
      for conflict in conflicts where !managers.contains(conflict.manager) {
        managers.append(conflict.manager)
      }
      let lines = managers.map { manager in
        let paths = conflicts.filter { $0.manager == manager }.map { "- \($0.path)" }
        return "conflicts with \(manager):\n" + paths.joined(separator: "\n")
      }
      message =
        "Apply failed with \(conflicts.count) conflicts: " + lines.joined(separator: "\n")
    }
    return APIStatus(
      code: 409, reason: "Conflict", message: message,
      causes: conflicts.map {
        APIStatus.Cause(
          reason: "FieldManagerConflict", message: "conflict with \($0.manager)", field: $0.path)
      })
  }

  // MARK: Other writes

  /// Notes in an updated object who changed what.
  package func trackUpdate(
    _ new: inout JSONValue, old: JSONValue, sent: JSONValue?, _ info: ResourceInfo,
    subresource: String, _ context: RequestContext
  ) {
    new.set(
      managedFieldsOfUpdate(
        new, old: old, sent: sent, info, subresource: subresource, context), at: "metadata",
      "managedFields")
  }

  /// `managedFields` of an updated object, by who changed what.
  func managedFieldsOfUpdate(
    _ new: JSONValue, old: JSONValue, sent: JSONValue?, _ info: ResourceInfo, subresource: String,
    _ context: RequestContext
  ) -> JSONValue? {
    let before = old.at("metadata", "managedFields")
    // A Scale shows who owns the replicas alone, and where there is nobody, nobody is noted.
    let replicas = info.custom?.scale?.specReplicas ?? ["spec", "replicas"]
    let isTracked = subresource != "scale" || FieldManager.isOwned(replicas, in: before)
    if subresource == "scale", isTracked, new.at(path: replicas)?.intValue ?? 0 == 0 {
      // A Scale has no member for none at all, and nobody owns what is not there.
      return FieldManager.disowned(replicas, in: before)
    }
    guard !context.isPartOfAdmitted, isTracked,
      let manager = fieldManager(info, subresource: subresource)
    else { return before }
    // Clients that don't know the field must not delete it by leaving it out.
    var current = before
    let isAsBefore = sent.map { sent in before.map { sent.isIdentical(to: $0) } ?? false } ?? false
    if subresource.isEmpty, !isAsBefore {
      // Of custom objects an empty list is none, as upstream reads them.
      let isNone = info.custom != nil && sent == []
      if FieldManager.isReset(sent), !isNone {
        current = nil
      } else if FieldManager.isUsable(sent) {
        current = sent
      }
    }
    return manager.update(
      from: old, to: new, managedFields: current, write(info, subresource: subresource, context))
  }

  /// `managedFields` of an object that is created: what was asked for and its defaults, not what
  /// admission adds.
  func managedFieldsOfCreation(
    _ object: JSONValue, sent: JSONValue?, _ request: WriteRequest, ownedSpec: JSONValue? = nil
  ) -> JSONValue? {
    guard let manager = fieldManager(request.info, subresource: "") else { return nil }
    var asked = object
    request.strategy.addOwnedFields(toCreated: &asked)
    let isReset = FieldManager.isReset(sent)
    return manager.update(
      from: nil, to: asked,
      managedFields: !isReset && FieldManager.isUsable(sent) ? sent : nil,
      write(request.info, subresource: "", request.context), ownedSpec: ownedSpec)
  }

  func write(_ info: ResourceInfo, subresource: String, _ context: RequestContext)
    -> FieldManager.Write
  {
    FieldManager.Write(
      manager: context.managerName, apiVersion: info.gvr.apiVersion, subresource: subresource,
      // Upstream notes no time of what is done through a Scale.
      time: subresource == "scale" ? nil : WallClock.now())
  }

  private func fieldManager(_ info: ResourceInfo, subresource: String) -> FieldManager? {
    info.custom?.fieldManager(subresource: subresource)
      ?? FieldManagers.shared.manager(info, subresource: subresource)
  }
}

extension RequestContext {
  /// Warns of what the text of a configuration says twice, or refuses it, as the caller wishes: that is asked
  /// only once it could be applied.
  func judgeRepeatedKeys() throws(APIStatus) {
    switch fieldValidation {
    case .ignore: break
    case .warn: for warning in patchProblems.warnings { warnings.add(warning) }
    case .strict:
      guard let problem = patchProblems.errors.first else { return }
      throw .badRequest("error strict decoding YAML: error converting YAML to JSON: \(problem)")
    }
  }

  /// Who owns what this call writes: what the caller says, or the first word of its user agent.
  var managerName: String {
    if !fieldManager.isEmpty { return fieldManager }
    let word = agent.utf8.prefix { $0 != UInt8(ascii: "/") }.prefix(ManagerName.maximumBytes)
    if word.isEmpty { return "unknown" }
    if word.allSatisfy({ (0x20...0x7E).contains($0) }) { return String(Substring(word)) }
    var name = ""
    for scalar in agent.unicodeScalars.prefix(while: { $0 != "/" }) where scalar.isPrintable {
      guard name.utf8.count + UTF8.width(scalar) <= ManagerName.maximumBytes else { break }
      name.unicodeScalars.append(scalar)
    }
    return name
  }
}
