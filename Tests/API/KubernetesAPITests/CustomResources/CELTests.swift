import JSONDocument
import Testing

@testable import CEL
@testable import KubernetesRules
@testable import KubernetesSchema

@Suite struct CELTests {
  /// Evaluates an expression over `self`, a string, and `n`, a number.
  static func value(_ source: String) throws -> String {
    let expression = try CELParser.parse(source)
    var checker = CELChecker(source: source, variables: ["self": .string, "n": .int])
    _ = try checker.check(expression)
    var evaluator = CELEvaluator(
      variables: ["self": .string("Hello"), "n": .int(7)], budget: CELEvaluator.callLimit)
    return CELEvaluator.text(try evaluator.evaluate(expression))
  }

  @Test(arguments: [
    ("1 + 2 * 3", "7"), ("(1 + 2) * 3", "9"), ("7 / 2", "3"), ("-7 % 3", "-1"), ("1.5 + 1.5", "3"),
    ("'a' + \"b\"", "ab"), ("r'\\d'", "\\d"), ("'\\u00e9'", "é"), ("0x1F", "31"), ("5u + 1u", "6"),
    ("n > 5 && n <= 7", "true"), ("n == 7 ? 'y' : 'n'", "y"), ("!(n in [1, 2])", "true"),
    ("false && 1 / 0 == 1", "false"), ("1 / 0 == 1 || true", "true"),
    ("size(self)", "5"), ("self.startsWith('He') && self.endsWith('lo')", "true"),
    ("self.contains('ell')", "true"), ("self.matches('^H.*o$')", "true"),
    ("self.lowerAscii()", "hello"), ("self.substring(1, 3)", "el"), ("self.charAt(1)", "e"),
    ("self.indexOf('l')", "2"), ("self.lastIndexOf('l')", "3"), ("self.indexOf('l', 99)", "-1"),
    ("self.lastIndexOf('', 99)", "99"), ("self.replace('', '-')", "-H-e-l-l-o-"),
    ("self.replace('', '-', 2)", "-H-ello"), ("isIP('::ffff:1.2.3.4')", "false"),
    ("self.replace('l', 'L', 1)", "HeLlo"),
    ("self.replace('l', 'L', 9223372036854775807)", "HeLLo"),
    ("[{'a': [1, 2]}, {'b': []}]", #"[{"a":[1, 2]}, {"b":[]}]"#),
    ("{'a': 1}.transformMapEntry(k, v, {v: k})[1]", "a"),
    ("ip('::1') == ip('::1') && quantity('1') != quantity('2')", "true"),
    ("[1, 2, 1].lastIndexOf(1) + [1, 2, 1].indexOf(3)", "1"),
    ("sets.equivalent([1, 2], [2, 1, 1]) && !sets.intersects([1], [2])", "true"),
    ("'a,b,c'.split(',').size()", "3"), ("['a', 'b'].join('-')", "a-b"), ("' x '.trim()", "x"),
    ("'%s has %d'.format([self, n])", "Hello has 7"),
    ("'a1b22'.findAll('[0-9]+')", #"["1", "22"]"#),
    ("[1, 2, 3].all(x, x > 0)", "true"), ("[1, 2, 3].exists(x, x > 2)", "true"),
    ("[1, 2, 2].exists_one(x, x == 2)", "false"), ("[1, 2, 3].filter(x, x > 1)", "[2, 3]"),
    ("[1, 2].map(x, x * 2)", "[2, 4]"), ("[1, 2, 3].map(x, x > 1, x * 2)", "[4, 6]"),
    ("{'a': 1, 'b': 2}['b']", "2"), ("{'a': 1}.all(k, k == 'a')", "true"),
    ("['x', 'y'].all(i, v, i < 2 && v != 'z')", "true"), ("has({'a': 1}.a)", "true"),
    ("[3, 1, 2].min()", "1"), ("[1, 2].sum()", "3"), ("[1, 2].isSorted()", "true"),
    ("quantity('1Gi').isGreaterThan(quantity('512Mi'))", "true"), ("isQuantity('x')", "false"),
    ("quantity('1e30').isInteger() || quantity('-1e30').isInteger()", "false"),
    ("quantity('9e18').asInteger()", "9000000000000000000"),
    ("ip('10.0.0.1').family()", "4"), ("cidr('10.0.0.0/8').containsIP('10.1.2.3')", "true"),
    ("cidr('10.0.0.0/8').containsCIDR('11.0.0.0/8')", "false"),
    ("url('https://x:8080/p?a=1').getPort()", "8080"), ("isURL('x y')", "false"),
    ("semver('1.2.3').isLessThan(semver('1.10.0'))", "true"), ("isSemver('1.2')", "false"),
    ("duration('90m') > duration('1h')", "true"), ("string(duration('90s'))", "90s"),
    ("timestamp('2026-01-02T03:04:05Z').getFullYear()", "2026"),
    ("timestamp('2026-01-02T03:04:05Z').getHours('-05:30')", "21"),
    ("timestamp('2026-01-02T03:04:05Z').getDate('America/New_York')", "1"),
    ("timestamp('2026-07-02T03:04:05Z').getHours('America/New_York')", "23"),
    ("strings.quote('a\"é\\x01\\n')", "\"a\\\"\u{e9}\u{1}\\n\""),
    (
      "timestamp('2026-03-01T00:00:00Z') - timestamp('2026-02-28T00:00:00Z') == duration('24h')",
      "true"
    ),
    ("format.dns1123Label().validate('Not Ok').hasValue()", "true"),
    ("optional.of(1).orValue(2)", "1"), ("optional.none().orValue(2)", "2"),
    ("{'a': 1}.?b.orValue(5)", "5"), ("optional.of(3).optMap(x, x + 1).value()", "4"),
    ("int('42') + int(1.9)", "43"), ("double(1) / 4.0", "0.25"), ("type(1) == int", "true"),
    ("dyn(1) == dyn('a')", "false"), ("bytes('ab').size()", "2"),
    ("sets.contains([1, 2], [1])", "true"), ("sign(quantity('-5'))", "-1"),
    ("[1, 2].first().value() + [1, 2].last().orValue(5)", "3"),
    ("[optional.of(1)].unwrapOpt() == optional.unwrap([optional.of(1)])", "true"),
  ])
  func expressionsHaveTheValues(_ source: String, _ expected: String) throws {
    #expect(try Self.value(source) == expected)
  }

  @Test(arguments: [
    "self >", "self + 1", "nope", "self.nope()", "n == 'x'", "[1].all(x, x)", "has(n)", "1 +",
    "'a' in 'abc'", "['a'].sum()", "[{'a': 1}].min()", "[1][1.0]", "quantity('1').sign()",
    "n.size()", "for", "'unclosed", "a.b.c(", "self ? 1 : 2", "{[1]: 1}",
    "1" + String(repeating: " + 1", count: 20_000), "1" + String(repeating: " < 1", count: 300),
    "[1]" + String(repeating: ".map(a, {a: a})", count: 40),
    "1" + String(repeating: " ", count: 100_000),
  ])
  func whatMakesNoSenseDoesNotCompile(_ source: String) {
    #expect(throws: CELProblem.self) { try Self.value(source) }
  }

  @Test(arguments: [
    "1 / 0", "[1][3]", "{'a': 1}['b']", "int('x')", "9223372036854775807 + 1",
    "timestamp('2026-01-02T03:04:05Z').getHours('+-9223372036854775807:00')",
  ])
  func whatFailsSaysSo(_ source: String) {
    #expect(throws: CELError.self) { try Self.value(source) }
  }

  @Test func nothingMayRunForEver() throws {
    let list = "[" + Array(repeating: "1", count: 60).joined(separator: ",") + "]"
    let source = "\(list).all(a, \(list).all(b, \(list).all(c, \(list).all(d, a == b && c == d))))"
    let expression = try CELParser.parse(source)
    var evaluator = CELEvaluator(variables: [:], budget: 10_000)
    #expect(throws: CELError.self) { try evaluator.evaluate(expression) }
    #expect(throws: CELProblem.self) {
      try CELParser.parse(String(repeating: "(", count: 5000))
    }
  }

  @Test func logicalChainsMayBeLong() throws {
    let terms = String(repeating: "n == 1 || ", count: 5000)
    #expect(try Self.value(terms + "n == 7") == "true")
    #expect(try Self.value("!(" + terms + "n == 8)") == "true")
  }

  /// A list that has another one twice, and that one others.
  @Test(arguments: ["L == L", "string(dyn(L))", "'%s'.format([L])", "L in [L]"])
  func whatValuesShareCostsAsOftenAsItIsThere(_ source: String) throws {
    let list = "[1]" + String(repeating: ".map(a, [a, a])", count: 40)
    let expression = try CELParser.parse(source.replacing("L", with: list))
    var evaluator = CELEvaluator(variables: [:], budget: 10_000)
    let error = #expect(throws: CELError.self) { try evaluator.evaluate(expression) }
    #expect(error?.isExhausted == true)
  }

  @Test(arguments: [
    (
      "'%s'.format([[1.5, 'a', b'b', duration('90s'), null]])",
      #"[1.500000, "a", b"b", duration("90s"), null]"#
    ),
    ("'%s'.format([{2: 'x', 10: true}])", #"{10:true, 2:"x"}"#),
    ("'%s %s %s'.format([1e6, 100000.0, 0.00001])", "1e+06 100000 1e-05"),
    ("'%x %X %x %o %b %b'.format([255, 'hi', b'hi', 8u, 5, true])", "ff 6869 6869 10 101 1"),
    ("'%f %.2f %.0f %.1f'.format([1234567.5, 1.555, 2.5, 0.35])", "1,234,567.500000 1.55 2 0.3"),
    ("'%e %e'.format([1234.5, -0.00012345])", "1.234500×10⁰³ -1.234500×10⁻⁰⁴"),
    (
      "'%f|%f|%s|%d%%'.format([double('NaN'), 'Infinity', double('-Infinity'), 5])",
      "NaN|∞|-Inf|5%"
    ),
  ])
  func valuesAreFormatted(_ source: String, _ expected: String) throws {
    #expect(try Self.value(source) == expected)
  }

  // MARK: Rules of schemas

  static func rules(_ schema: String, _ object: String, old: String? = nil) throws
    -> RuleValidator.Result
  {
    let schema = StructuralSchema(
      try JSONValue(parsing: #"{"type":"object","properties":{"spec":\#(schema)}}"#))
    let validator = try #require(RuleValidator(schema))
    return validator.check(
      ["spec": try JSONValue(parsing: object)],
      old: try old.map { ["spec": try JSONValue(parsing: $0)] })
  }

  @Test func rulesSayWhatIsWrongAndWhere() throws {
    let schema = """
      {"type":"object","properties":{
        "a":{"type":"string","x-kubernetes-validations":[{"rule":"self != 'no'","reason":"FieldValueForbidden"}]},
        "m":{"type":"object","additionalProperties":{"type":"integer","x-kubernetes-validations":[{"rule":"self < 5"}]}},
        "l":{"type":"array","items":{"type":"object","properties":{"n":{"type":"integer"}},
          "x-kubernetes-validations":[{"rule":"self.n != 3","fieldPath":".n","messageExpression":"'not ' + string(self.n)"}]}}}}
      """
    let result = try Self.rules(schema, #"{"a":"no","m":{"k":9,"j":1},"l":[{"n":1},{"n":3}]}"#)
    #expect(
      StructuralSchemaTests.causes(result.errors)
        == "Forbidden spec.a, Invalid spec.m[k], Invalid spec.l[1].n")
    #expect(result.errors.last?.detail == "not 3")
  }

  /// Of an object; in a map it is a value like others.
  @Test func aPropertyThatIsNullCountsAsMissing() throws {
    let schema = """
      {"type":"object","properties":{
        "a":{"type":"string","nullable":true},
        "m":{"type":"object","additionalProperties":{"type":"string","nullable":true}}},
       "x-kubernetes-validations":[{"rule":"!has(self.a)"},{"rule":"!has(self.m) || 'k' in self.m"}]}
      """
    #expect(try Self.rules(schema, #"{"a":null,"m":{"k":null}}"#).errors.isEmpty)
    #expect(try Self.rules(schema, #"{"a":"x"}"#).errors.count == 1)
  }

  @Test(arguments: [
    ("self.set == ['b', 'a']", true), ("self.set != ['b', 'a']", false),
    ("self.set == ['a', 'a']", false), ("self.set == ['a', 'b', 'c']", false),
    ("self.set == oldSelf.set", true), ("self.numbers == [2.5, 1.5]", true),
    ("self.numbers == [1.5, 1.5]", false), ("self.list == ['b', 'a']", false),
    ("self.map == oldSelf.map", true), ("self.map == [self.map[1], self.map[0]]", true),
    ("self.map == [self.map[0], self.map[0]]", false), ("self.map[0] == oldSelf.map[1]", true),
    ("self.map[0] == oldSelf.map[0]", false), ("self == oldSelf", false),
  ])
  func equalityIgnoresTheOrderOfSetAndMapLists(rule: String, holds: Bool) throws {
    let list = #""type":"array","maxItems":9,"items":{"type":"string","maxLength":9}"#
    let set = #"{\#(list),"x-kubernetes-list-type":"set"}"#
    let schema = """
      {"type":"object","x-kubernetes-validations":[{"rule":"\(rule)"}],"properties":{
        "set":\(set),"list":{\(list)},
        "numbers":{"type":"array","items":{"type":"number"},"x-kubernetes-list-type":"set"},
        "map":{"type":"array","x-kubernetes-list-type":"map","x-kubernetes-list-map-keys":["k"],
          "items":{"type":"object","properties":{"k":{"type":"string"},"v":\(set)}}}}}
      """
    let object = #"""
      {"set":["a","b"],"list":["a","b"],"numbers":[1.5,2.5],
       "map":[{"k":"x","v":["a","b"]},{"k":"y"}]}
      """#
    let old = #"""
      {"set":["b","a"],"list":["b","a"],"numbers":[1.5,2.5],
       "map":[{"k":"y"},{"k":"x","v":["b","a"]}]}
      """#
    let errors = try Self.rules(schema, object, old: old).errors
    #expect(errors.map(\.detail) == (holds ? [] : ["failed rule: \(rule)"]))
  }

  @Test func elementsOfLongListsAreComparedWithThoseOfTheirKeys() throws {
    let schema = """
      {"type":"array","x-kubernetes-list-type":"map","x-kubernetes-list-map-keys":["k"],
       "items":{"type":"object","properties":{"k":{"type":"string"},"v":{"type":"integer"}},
         "x-kubernetes-validations":[{"rule":"self.v == oldSelf.v"}]}}
      """
    func list(_ numbers: some Sequence<Int>, changed: Int? = nil) -> String {
      let elements = numbers.map { #"{"k":"k\#($0)","v":\#($0 == changed ? 0 : $0)}"# }
      return "[" + elements.joined(separator: ",") + "]"
    }
    let old = list(1...20)
    #expect(try Self.rules(schema, list((1...21).reversed()), old: old).errors.isEmpty)
    let result = try Self.rules(schema, list((1...21).reversed(), changed: 5), old: old)
    #expect(StructuralSchemaTests.causes(result.errors) == "Invalid spec[16]")
  }

  @Test func transitionsAreSeenAndOldFaultsAreForgiven() throws {
    let schema = """
      {"type":"object","properties":{"a":{"type":"string","x-kubernetes-validations":[{"rule":"self == oldSelf"}]},
        "b":{"type":"string","x-kubernetes-validations":[{"rule":"self != 'bad'"}]}}}
      """
    #expect(try Self.rules(schema, #"{"a":"x"}"#).errors.isEmpty)
    #expect(try Self.rules(schema, #"{"a":"y"}"#, old: #"{"a":"x"}"#).errors.count == 1)
    let forgiven = try Self.rules(
      schema, #"{"a":"x","b":"bad"}"#, old: #"{"a":"x","b":"bad"}"#)
    #expect(forgiven.errors.isEmpty)
    #expect(forgiven.warnings.count == 1)
  }
}
