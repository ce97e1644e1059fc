import JSONDocument
import Testing

@testable import CEL
@testable import KubernetesRules
@testable import KubernetesSchema

/// Expressions outside of custom resources: what they may use, and what they must come to.
struct ExpressionValidationTests {
  private static let plain = CELEnvironment.admission(hasParameters: false)
  private static let parametrized = CELEnvironment.admission(hasParameters: true)
  private static let patches: CELEnvironment = {
    var environment = plain
    environment.hasPatchTypes = true
    return environment
  }()

  private static func type(_ source: String, _ environment: CELEnvironment) -> String {
    switch environment.compile(source) {
    case .type(let type, _): type.description
    case .problem(let problem): String(problem.split(separator: "\n")[0])
    case .failure(let problem, _): problem
    }
  }

  @Test(arguments: [
    ("object.spec.replicas > 3", "bool"), ("object.spec.replicas", "dyn"),
    ("request.userInfo.groups.exists(g, g == 'x')", "bool"),
    ("request.namespace", "string"), ("namespaceObject.metadata.labels['a']", "string"),
    ("authorizer.group('').resource('pods').namespace('n').check('get').allowed()", "bool"),
    ("authorizer.requestResource.check('get').reason()", "string"),
    ("true ? object.x : true", "dyn"), ("true ? true : object.x", "dyn"),
    (
      "params.x == 1",
      "compilation failed: ERROR: <input>:1:1: undeclared reference to 'params' (in container '')"
    ),
    ("request.nope", "compilation failed: ERROR: <input>:1:8: undefined field 'nope'"),
    (
      "Object{}",
      "compilation failed: ERROR: <input>:1:7: undeclared reference to 'Object' (in container '')"
    ),
    (
      "x y",
      "compilation failed: ERROR: <input>:1:3: Syntax error: extraneous input 'y' expecting <EOF>"
    ),
  ])
  func admissionExpressionsHaveTypes(source: String, type: String) {
    #expect(Self.type(source, Self.plain) == type)
  }

  /// The places of all that is wrong, in columns, and what it is.
  @Test(arguments: [
    (
      "a.b(c)",
      "1 undeclared reference to 'a' (in container '')|4 undeclared reference to 'b' (in container '')"
        + "|5 undeclared reference to 'c' (in container '')"
    ),
    (
      "'a' && 1 == 'b'",
      "1 expected type 'bool' but found 'string'|10 found no matching overload for '_==_' applied to "
        + "'(int, string)'"
    ),
    ("has(request.x) && request.y", "4 undefined field 'x'|26 undefined field 'y'"),
    (
      "[foo] == 1",
      "2 undeclared reference to 'foo' (in container '')|7 found no matching overload for '_==_' "
        + "applied to '(list(!error!), int)'"
    ),
    (
      "request == type(1)",
      "9 found no matching overload for '_==_' applied to '(kubernetes.AdmissionRequest, type(int))'"
    ),
    (
      "quantity('1') < ip('::1')",
      "15 found no matching overload for '_<_' applied to '(kubernetes.Quantity, net.IP)'"
    ),
    ("[1, 'a', true].size() == 3", "5 expected type 'int' but found 'string'"),
    (
      "{1: 1, 'a': 'b'}.size() == 2",
      "8 expected type 'int' but found 'string'|13 expected type 'int' but found 'string'"
    ),
    (
      "duration('x') < timestamp(1) - timestamp('y')",
      "10 invalid duration argument|42 invalid timestamp argument"
    ),
    ("'a'.matches('[')", "13 invalid matches argument"),
    ("[1].exists(x, x)", "15 expected type 'bool' but found 'int'"),
    (
      "[1].filter(x, x) == []",
      "11 found no matching overload for '_?_:_' applied to '(int, list(int), list(int))'"
    ),
    ("[1].all(1, true)", "9 argument must be a simple name"),
    (
      "'%d'.format(['a']) == ''",
      "14 error during formatting: decimal clause can only be used on integers, was given string"
    ),
    (
      "'%s'.format([1, 2]) == ''",
      "12 too many arguments supplied to string.format (expected 1, got 2)"
    ),
    (
      "'%q'.format([1]) == ''",
      "12 could not parse formatting clause: unrecognized formatting clause \"q\""
    ),
    ("(true", "6 Syntax error: missing ')' at '<EOF>'"),
    ("{'a'}", "5 Syntax error: mismatched input '}' expecting ':'"),
    ("[1, 2", "6 Syntax error: mismatched input '<EOF>' expecting {']', ','}"),
    ("object.", "8 Syntax error: no viable alternative at input '.'"),
    (
      "a & b",
      "3 Syntax error: token recognition error at: '& '|5 Syntax error: extraneous input 'b' expecting "
        + "<EOF>"
    ),
    (
      "if true",
      "1 reserved identifier: if|4 Syntax error: extraneous input 'true' expecting <EOF>"
    ),
  ])
  func allThatIsWrongIsToldWithItsPlace(source: String, findings: String) {
    guard case .problem(let problem) = Self.plain.compile(source) else {
      Issue.record("\(source) compiles")
      return
    }
    let start = "ERROR: <input>:1:"
    let lines = problem.replacing("compilation failed: ", with: "").split(separator: "\n")
    let found = lines.filter { $0.hasPrefix(start) }.map {
      $0.dropFirst(start.count).replacing(": ", with: " ", maxReplacements: 1)
    }
    #expect(found.joined(separator: "|") == findings)
  }

  /// The text is right, but what is always the same in it has no value.
  @Test(arguments: [
    ("int('a') == 1", "type conversion error from 'string' to 'int'"),
    ("uint(-1) == 1u", "unsigned integer overflow"),
    ("'a'.find('[') == ''", "error parsing regexp: missing closing ]: `[`"),
  ])
  func constantsHaveValues(source: String, failure: String) {
    #expect(Self.type(source, Self.plain) == "program instantiation failed: \(failure)")
  }

  @Test func faultsWithoutEndAreCut() {
    let source = (0..<150).map { "a\($0)" }.joined(separator: "||")
    guard case .problem(let problem) = Self.plain.compile(source) else { return }
    #expect(problem.hasSuffix("\n50 more errors were truncated"))
  }

  @Test func parametersAreThereWhereThePolicyHasThem() {
    #expect(Self.type("params.x == 1", Self.parametrized) == "bool")
  }

  @Test(arguments: [
    ("Object{spec: Object.spec{replicas: 1}}", "Object"),
    ("[JSONPatch{op: 'add', path: '/' + jsonpatch.escapeKey('a/b'), value: 1}]", "list(JSONPatch)"),
    (
      "JSONPatch{op: 1}",
      "compilation failed: ERROR: <input>:1:10: expected type of field 'op' is 'string' but provided "
        + "type is 'int'"
    ),
    ("JSONPatch{nope: 1}", "compilation failed: ERROR: <input>:1:10: undefined field 'nope'"),
  ])
  func changesHaveTypes(source: String, type: String) {
    #expect(Self.type(source, Self.patches) == type)
  }

  @Test(arguments: [
    ("device.driver == 'd'", "bool"), ("device.attributes['d.example.com'].model == 'x'", "bool"),
    ("device.capacity['d'].memory.isGreaterThan(quantity('1Gi'))", "bool"),
    ("cel.bind(a, device.attributes['d'], a.x == 1 && a.y == 2)", "bool"),
    ("device.nope", "compilation failed: ERROR: <input>:1:7: undefined field 'nope'"),
    ("device.attributes['d'].x", "dyn"),
  ])
  func selectorsSeeDevices(source: String, type: String) {
    #expect(Self.type(source, .deviceSelector) == type)
  }

  @Test func bindingsAreForSelectorsOnly() {
    #expect(Self.type("cel.bind(a, 1, a)", Self.plain).contains("undeclared reference to 'cel'"))
  }

  @Test func structuresAndBindingsHaveValues() throws {
    let expression = try CELParser.parse(
      "cel.bind(a, 'x/~y', JSONPatch{op: 'add', path: jsonpatch.escapeKey(a), ?value: optional.none()})"
    )
    var evaluator = CELEvaluator(variables: [:], budget: 1000)
    let value = try evaluator.evaluate(expression)
    guard case .map(let members) = value else {
      Issue.record("\(value) is no map")
      return
    }
    #expect(Set(members.keys) == [.string("op"), .string("path")])
    guard case .string(let path)? = members[.string("path")] else {
      Issue.record("no path")
      return
    }
    #expect(path == "x~1~0y")
  }

  private static let match: JSONValue = [
    "resourceRules": [
      ["apiGroups": ["*"], "apiVersions": ["*"], "operations": ["*"], "resources": ["*"]]
    ]
  ]

  /// Of a policy, without what it matches: the fields at fault.
  @Test(
    arguments: [
      (["validations": [["expression": "object.x == 1", "messageExpression": "'a'"]]], []),
      (
        ["validations": [["expression": "1"]]], ["spec.validations[0].expression"]
      ),
      (
        [
          "validations": [
            [
              "expression": "true",
              "messageExpression": "authorizer.path('/').check('get').reason()",
            ]
          ]
        ],
        ["spec.validations[0].messageExpression"]
      ),
      (
        [
          "validations": [["expression": "variables.a == 1"]],
          "variables": [["name": "a", "expression": "1"]],
        ], []
      ),
      (
        [
          "validations": [["expression": "true"]],
          "variables": [
            ["name": "a", "expression": "variables.b"], ["name": "b", "expression": "1"],
          ],
        ], ["spec.variables[0].expression"]
      ),
      (
        [
          "validations": [["expression": "true"]],
          "matchConditions": [["name": "m", "expression": "object.flag"]],
        ], ["spec.matchConditions[0].expression"]
      ),
      (
        ["auditAnnotations": [["key": "k", "valueExpression": "object.a == 1 ? 'x' : 'y'"]]], []
      ),
    ] as [(JSONValue, [String])])
  func policiesAreCompiled(spec: JSONValue, faults: [String]) throws {
    var spec = spec
    spec["matchConstraints"] = Self.match
    let resource = try #require(
      Catalogue.shared.resources.first {
        $0.kind == "ValidatingAdmissionPolicy" && $0.version == "v1"
      })
    let errors = Validation.create(
      ["metadata": ["name": "p"], "spec": spec], resource: resource)
    #expect(errors.map(\.field) == faults)
  }

  @Test func aSelectorMayNotCostTooMuch() throws {
    let resource = try #require(Catalogue.shared.resources.first { $0.kind == "DeviceClass" })
    let inner =
      "device.attributes.all(a, device.attributes.all(b, device.attributes.all(c, "
      + "device.attributes.all(d, device.attributes.all(e, a != b || c != d || d != e)))))"
    for (source, isFine) in [("device.driver == 'd'", true), (inner, false)] {
      let errors = Validation.create(
        [
          "metadata": ["name": "c"],
          "spec": ["selectors": [["cel": ["expression": .string(source)]]]],
        ], resource: resource)
      #expect(errors.isEmpty == isFine, "\(source): \(errors)")
    }
  }
}
