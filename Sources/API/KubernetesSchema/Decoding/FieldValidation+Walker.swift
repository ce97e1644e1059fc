import JSONDocument
import KubernetesCore

extension FieldValidation {
  /// Walks an object along the plan of its type and brings it into shape in place.
  struct Walker {
    let catalogue: Catalogue
    let plan: FieldPlan
    var findings = Findings()
    /// Where the walk is; made a text only where there is something to say.
    private var place: [Step] = []
    /// The members that lead to a field: the last one and its type are what a mismatch names.
    private var field = (type: 0, index: 0)

    /// Upstream stops counting as well.
    static let maximumFindings = 100

    enum Step {
      case member(String)
      case element(Int)
      /// A key of a map; Go's messages leave out those of maps of plain values.
      case key(String, isShown: Bool)
    }

    init(catalogue: Catalogue) {
      self.catalogue = catalogue
      plan = catalogue === Catalogue.shared ? .shared : FieldPlan(catalogue, Emission(catalogue))
    }

    mutating func root(_ value: inout JSONValue, _ type: TypeInfo, stored: JSONValue?)
      throws(TypeMismatch)
    {
      guard case .object = value else { throw mismatch(value, type.name) }
      try object(&value, type.id.index, stored: stored)
    }

    /// - Precondition: the value is an object.
    private mutating func object(_ value: inout JSONValue, _ type: Int, stored: JSONValue?)
      throws(TypeMismatch)
    {
      guard case .object(var members) = value else { return }
      value = .null
      try members.editAll { (key: String, member: inout JSONValue) throws(TypeMismatch) -> Bool in
        guard let index = catalogue.types[type].positions[key] else {
          if plan.isRoot[type], key == "kind" || key == "apiVersion" { return true }
          if findings.unknown.count < Self.maximumFindings {
            findings.unknown.append(path(to: key))
          }
          return false
        }
        let before = stored?[key]
        if let before, member.isIdentical(to: before) { return true }
        if case .null = member { return false }
        let facts = plan.members[type][index]
        place.append(.member(key))
        field = (type, index)
        try self.value(&member, Int(facts.node), stored: before)
        place.removeLast()
        if facts.dropsZero, Self.isZero(member) { return false }
        return true
      }
      value = .object(members)
    }

    static func isZero(_ value: JSONValue) -> Bool {
      switch value {
      case .null: true
      case .bool(let value): !value
      case .int(let value): value == 0
      case .double(let value): value == 0
      case .string(let value): value.isEmpty
      case .array(let value): value.isEmpty
      case .object(let value): value.isEmpty
      }
    }

    private mutating func value(_ value: inout JSONValue, _ position: Int, stored: JSONValue?)
      throws(TypeMismatch)
    {
      let node = plan.nodes[position]
      switch node.shape {
      case .string:
        guard case .string = value else { throw wrong(value, position) }
      case .bytes:
        guard case .string(let text) = value else { throw wrong(value, position) }
        guard let bytes = Base64.decode(text) else {
          throw TypeMismatch(
            message: "illegal base64 data at input byte \(Base64.firstBadByte(text))", path: path())
        }
        let canonical = Base64.canonical(text, of: bytes)
        if canonical != text { value = .string(canonical) }
      case .boolean:
        guard case .bool = value else { throw wrong(value, position) }
      case .integer32:
        guard case .int(let number) = value, Int32(exactly: number) != nil else {
          throw wrong(value, position)
        }
      case .integer64:
        guard case .int = value else { throw wrong(value, position) }
      case .number:
        guard value.doubleValue != nil else { throw wrong(value, position) }
      case .list:
        guard case .array(var elements) = value else { throw wrong(value, position) }
        value = .null
        let element = Int(node.link)
        let owner = field
        for index in elements.indices {
          let before = stored?[index]
          if let before, elements[index].isIdentical(to: before) { continue }
          if case .null = elements[index] { elements[index] = zero(of: element) }
          place.append(.element(index))
          field = owner
          try self.value(&elements[index], element, stored: before)
          place.removeLast()
        }
        value = .array(elements)
      case .map:
        guard case .object(var members) = value else { throw wrong(value, position) }
        value = .null
        let element = Int(node.link)
        let owner = field
        try members.editAll { (key: String, member: inout JSONValue) throws(TypeMismatch) -> Bool in
          let before = stored?[key]
          if let before, member.isIdentical(to: before) { return true }
          if case .null = member { member = zero(of: element) }
          place.append(.key(key, isShown: node.hasTypedElements))
          field = owner
          try self.value(&member, element, stored: before)
          place.removeLast()
          return true
        }
        value = .object(members)
      case .object:
        guard case .object = value else { throw wrong(value, position) }
        try object(&value, Int(node.link), stored: stored)
      case .schemaOrAny, .schemaOrFlag:
        guard case .object = value else {
          if case .bool = value { break }
          guard node.shape == .schemaOrAny else {
            throw TypeMismatch(message: "boolean or JSON schema expected", path: path())
          }
          break
        }
        // Upstream reads these by themselves, and says nothing of what it does not know there.
        let told = findings.unknown.count
        try object(&value, Int(node.link), stored: stored)
        findings.unknown.removeSubrange(told...)
      case .any, .anyObject: break
      case .intOrString:
        if case .double = value { throw wrong(value, position) }
        guard IntOrString(value) != nil else { throw wrong(value, position) }
      case .quantity: try quantity(&value)
      case .time, .microTime: try time(&value, position, isMicro: node.shape == .microTime)
      }
    }

    /// What null becomes inside a list or a map.
    private func zero(of element: Int) -> JSONValue {
      switch plan.nodes[element].shape {
      case .string, .bytes: ""
      case .boolean: false
      case .integer32, .integer64, .number: 0
      case .list: []
      case .quantity: "0"
      case .any: .null
      default: [:]
      }
    }

    private func quantity(_ value: inout JSONValue) throws(TypeMismatch) {
      var text: String
      switch value {
      case .string(let string): text = string
      case .double(let number): text = Quantity.text(of: number) ?? value.text
      default: text = value.text
      }
      if text.first == " " || text.last == " " {
        var trimmed = text.drop { $0 == " " }
        while trimmed.last == " " { trimmed.removeLast() }
        text = String(trimmed)
      }
      let places = plan.members[field.type][field.index].isResourceList ? 3 : 9
      switch Quantity.canonicalText(of: text, places: places) {
      case .success(let canonical): value = .string(canonical)
      case .failure(let problem): throw TypeMismatch(message: problem.rawValue, path: path())
      }
    }

    private func time(_ value: inout JSONValue, _ position: Int, isMicro: Bool)
      throws(TypeMismatch)
    {
      guard case .string(let text) = value else { throw wrong(value, position) }
      guard let time = Timestamp(parsing: text), !isMicro || GoTime.hasMicroseconds(text) else {
        throw TypeMismatch(message: GoTime.problem(text, isMicro: isMicro), path: path())
      }
      value = .string(isMicro ? time.rfc3339Micro() : time.rfc3339())
    }

    /// - Parameter hasKeys: whether keys of maps are part of it.
    private func path(to key: String? = nil, hasKeys: Bool = true) -> String {
      var text = ""
      for step in place + (key.map { [.member($0)] } ?? []) {
        switch step {
        case .element(let index): text += "[\(index)]"
        case .key(_, let isShown) where !isShown || !hasKeys: break
        case .member(let name), .key(let name, _):
          if !text.isEmpty { text += "." }
          text += name
        }
      }
      return text
    }

    private func wrong(_ value: JSONValue, _ position: Int) -> TypeMismatch {
      let owner = catalogue.types[field.type]
      return Self.mismatch(
        value, expected: fieldType(at: position, below: owner.fields[field.index].type),
        owner: owner, path: path(), shown: path(hasKeys: false), catalogue)
    }

    /// The type that a node of the field's own type tree stands for.
    private func fieldType(at position: Int, below type: FieldType) -> FieldType {
      var type = type
      var node = Int(plan.members[field.type][field.index].node)
      while node != position, plan.nodes[node].shape == .list || plan.nodes[node].shape == .map {
        node = Int(plan.nodes[node].link)
        type = type.element
      }
      return type
    }
  }
}
