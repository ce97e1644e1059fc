import JSONDocument
import TestSupport
import Testing

@testable import KubernetesSchema

/// Compares the transcoders with the tree encoder and decoder, on generated objects of every kind.
@Suite struct ProtobufTranscoderTests {
  private static let strings: [JSONValue] =
    ["", "a\"b\\c\n", "<&>", "é\u{2028}😀"]
    + [125, 127, 128, 16_383, 16_384].map { .string(String(repeating: "x", count: $0)) }
  private static let integers: [JSONValue] = [0, 127, 128, -1, .int(.max), .int(.min)]
  private static let others: [JSONValue] = [.null, [:], [], false, .double(1.5), "x", [.null]]

  /// Reorders members, adds unknown ones, and replaces some values by unusual or invalid ones.
  private static func varied(_ value: JSONValue, _ random: inout SplitMix64) -> JSONValue {
    if random.next() % 300 == 0 { return others.randomElement(using: &random) ?? value }
    let isReplaced = random.next() % 15 == 0
    switch value {
    case .string where isReplaced: return strings.randomElement(using: &random) ?? value
    case .int where isReplaced: return integers.randomElement(using: &random) ?? value
    case .bool where isReplaced: return false
    case .array(let elements): return .array(elements.map { varied($0, &random) })
    case .object(let members):
      var pairs = members.map { ($0.key, varied($0.value, &random)) }
      if isReplaced { pairs.append((random.next() % 2 == 0 ? "unknown" : "un\"known", "YQ==")) }
      return .object(JSONObject(pairs.shuffled(using: &random)))
    default: return value
    }
  }

  /// Returns two objects of each kind: one with every field, and a varied one.
  private static func objects(seed: UInt64) throws -> [(object: JSONValue, kind: ProtobufKind)] {
    var random = SplitMix64(seed: seed)
    return try GeneratedRoundTripTests.kinds.flatMap { type in
      let kind = try #require(type.kinds.first)
      var full = GeneratedRoundTripTests.Generator(random: SplitMix64(seed: random.next()))
      var sparse = ObjectGenerator(random: SplitMix64(seed: random.next()))
      let encoder = try #require(
        ProtobufKind(apiVersion: kind.apiVersion, kind: kind.kind, typeName: type.name))
      return [full.object(type, path: []), varied(sparse.object(type, kind), &random)].map {
        var object = $0.objectValue ?? [:]
        (object["kind"], object["apiVersion"]) = (.string(kind.kind), .string(kind.apiVersion))
        return (object: JSONValue.object(object), kind: encoder)
      }
    }
  }

  @Test(arguments: UInt64(1)...12)
  func objectsHaveTheBytesOfTheTreeEncoder(seed: UInt64) throws {
    var encoded = 0
    for (object, kind) in try Self.objects(seed: seed) {
      let expected = try? ProtobufEncoder().encode(object)
      let isEqual = (try? kind.object(item: kind.item(object.serialized()[...]))) == expected
      #expect(isEqual, "\(object.text.prefix(2_000))")
      if expected != nil { encoded += 1 }
    }
    #expect(encoded > GeneratedRoundTripTests.kinds.count * 4 / 3)
  }

  @Test func listsHaveTheBytesOfTheTreeEncoder() throws {
    let metadata: JSONValue = ["resourceVersion": "7", "continue": "x", "remainingItemCount": 3]
    var compared = 0
    for (object, kind) in try Self.objects(seed: 1) {
      let list: JSONValue = [
        "kind": .string((object["kind"]?.stringValue ?? "") + "List"),
        "apiVersion": object["apiVersion"] ?? "", "metadata": metadata, "items": [object, object],
      ]
      guard let expected = try? ProtobufEncoder().encode(list) else { continue }
      let item = try kind.item(object.serialized()[...])
      let head = try kind.listHead(metadata: metadata, itemBytes: 2 * item.count)
      let isEqual = [head, item, item, ProtobufKind.trailer].flatMap { $0 } == expected
      #expect(isEqual, "\(list["kind"] ?? "")")
      compared += 1
    }
    #expect(compared > 60)
  }

  @Test(arguments: UInt64(1)...4)
  func bodiesHaveTheTextOfTheTreeDecoder(seed: UInt64) throws {
    var random = SplitMix64(seed: seed)
    for (object, _) in try Self.objects(seed: seed) {
      guard var bytes = try? ProtobufEncoder().encode(object) else { continue }
      if !object.text.contains("null") { #expect(ProtobufDecoder.text(of: bytes) != nil) }
      for _ in 0..<4 {
        defer {
          bytes[.random(in: 4..<bytes.count, using: &random)] = .random(in: 0...255, using: &random)
        }
        guard let text = ProtobufDecoder.text(of: bytes),
          try JSONValue.parse(text, findDuplicates: true).duplicates.isEmpty
        else { continue }
        let isEqual = try ProtobufDecoder.decode(bytes).serialized() == text
        #expect(isEqual, "\(object["kind"] ?? "")")
      }
    }
  }

  @Test func truncatedJSONIsAnError() throws {
    let kind = try #require(ProtobufKind(metadataVersion: "v1"))
    let json = Array(#"{"name":"a\n","generation":12,"labels":{"a":"b"},"finalizers":["x"]}"#.utf8)
    for end in json.indices { #expect(throws: ProtobufError.self) { try kind.item(json[..<end]) } }
  }
}
