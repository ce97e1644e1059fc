import JSONDocument
import KubernetesSchema

extension OpenAPI {
  /// A document of version 3 in protocol buffers. Message and field numbers are those of the schema
  /// `openapi.v3`.
  ///
  /// - Returns: nil where `document` can't be read.
  public static func protobufV3(_ document: [UInt8]) -> [UInt8]? {
    (try? JSONValue(parsing: document)).map { BinaryV3.document($0).bytes }
  }

  /// Turns parts of an OpenAPI 3 document into messages.
  enum BinaryV3 {
    static func document(_ value: JSONValue) -> ProtobufWriter { encode(value, documentFields) }

    private static func encode(
      _ value: JSONValue, _ fields: Binary.Fields, extensions: Int? = nil
    ) -> ProtobufWriter {
      Binary.encode(value, fields, extensions: extensions)
    }

    /// The members of an object as a list of names and values.
    private static func entries(_ encode: @escaping @Sendable (JSONValue) -> ProtobufWriter)
      -> Binary.Content
    {
      .message { Binary.entries($0, field: 1, encode) }
    }

    private static let documentFields: Binary.Fields = [
      "openapi": (1, .string),
      "info": (2, .message { encode($0, ["title": (1, .string), "version": (6, .string)]) }),
      "paths": (4, entries(pathItem)),
      "components": (
        5,
        .message {
          encode($0, ["schemas": (1, entries(schema)), "securitySchemes": (7, entries(security))])
        }
      ),
    ]

    private static func security(_ value: JSONValue) -> ProtobufWriter {
      let fields: Binary.Fields = [
        "type": (1, .string), "description": (2, .string), "name": (3, .string),
        "in": (4, .string), "scheme": (5, .string), "bearerFormat": (6, .string),
      ]
      return reference(value) ?? Binary.wrapped(encode(value, fields, extensions: 9), field: 1)
    }

    private static func pathItem(_ value: JSONValue) -> ProtobufWriter {
      encode(value, pathFields, extensions: 14)
    }

    private static let pathFields: Binary.Fields = [
      "summary": (2, .string), "description": (3, .string), "get": (4, .message(operation)),
      "put": (5, .message(operation)), "post": (6, .message(operation)),
      "delete": (7, .message(operation)), "options": (8, .message(operation)),
      "head": (9, .message(operation)), "patch": (10, .message(operation)),
      "parameters": (13, .messages(parameter)),
    ]

    private static func operation(_ value: JSONValue) -> ProtobufWriter {
      encode(value, operationFields, extensions: 13)
    }

    private static let operationFields: Binary.Fields = [
      "tags": (1, .strings), "summary": (2, .string), "description": (3, .string),
      "operationId": (5, .string), "parameters": (6, .messages(parameter)),
      "requestBody": (7, .message { reference($0) ?? Binary.wrapped(body($0), field: 1) }),
      "responses": (
        8,
        .message {
          Binary.entries($0, field: 2) { reference($0) ?? Binary.wrapped(response($0), field: 1) }
        }
      ), "deprecated": (10, .boolean),
    ]

    /// What may be a reference is one of two: the thing itself, or that.
    private static func reference(_ value: JSONValue) -> ProtobufWriter? {
      guard value["$ref"] != nil else { return nil }
      return Binary.wrapped(encode(value, ["$ref": (1, .string)]), field: 2)
    }

    private static func parameter(_ value: JSONValue) -> ProtobufWriter {
      reference(value)
        ?? Binary.wrapped(encode(value, parameterFields, extensions: 14), field: 1)
    }

    private static let parameterFields: Binary.Fields = [
      "name": (1, .string), "in": (2, .string), "description": (3, .string),
      "required": (4, .boolean), "schema": (10, .message(schema)),
    ]

    private static func body(_ value: JSONValue) -> ProtobufWriter {
      encode(
        value,
        ["description": (1, .string), "content": (2, entries(media)), "required": (3, .boolean)],
        extensions: 4)
    }

    private static func response(_ value: JSONValue) -> ProtobufWriter {
      encode(
        value, ["description": (1, .string), "content": (3, entries(media))], extensions: 5)
    }

    private static func media(_ value: JSONValue) -> ProtobufWriter {
      encode(value, ["schema": (1, .message(schema))])
    }

    private static func schema(_ value: JSONValue) -> ProtobufWriter {
      reference(value) ?? Binary.wrapped(plainSchema(value), field: 1)
    }

    private static func plainSchema(_ value: JSONValue) -> ProtobufWriter {
      encode(value, schemaFields, extensions: 36)
    }

    private static let schemaFields: Binary.Fields = [
      "nullable": (1, .boolean), "readOnly": (3, .boolean), "writeOnly": (4, .boolean),
      "externalDocs": (
        6, .message { encode($0, ["description": (1, .string), "url": (2, .string)]) }
      ), "example": (7, .any), "deprecated": (8, .boolean), "title": (9, .string),
      "multipleOf": (10, .number), "maximum": (11, .number), "exclusiveMaximum": (12, .boolean),
      "minimum": (13, .number), "exclusiveMinimum": (14, .boolean), "maxLength": (15, .integer),
      "minLength": (16, .integer), "pattern": (17, .string), "maxItems": (18, .integer),
      "minItems": (19, .integer), "uniqueItems": (20, .boolean), "maxProperties": (21, .integer),
      "minProperties": (22, .integer), "required": (23, .strings), "enum": (24, .anys),
      "type": (25, .string), "allOf": (26, .messages(schema)), "oneOf": (27, .messages(schema)),
      "anyOf": (28, .messages(schema)), "not": (29, .message(plainSchema)),
      "items": (30, .message { Binary.wrapped(schema($0), field: 1) }),
      "properties": (31, entries(schema)),
      "additionalProperties": (32, .message { Binary.schemaOrBoolean($0, schema) }),
      "default": (33, .message(defaultValue)), "description": (34, .string),
      "format": (35, .string),
    ]

    /// There is a place for plain values only.
    private static func defaultValue(_ value: JSONValue) -> ProtobufWriter {
      var writer = ProtobufWriter()
      if let number = value.doubleValue {
        writer.double(number, field: 1)
      } else if let boolean = value.boolValue {
        writer.boolean(boolean, field: 2)
      } else if let text = value.stringValue {
        writer.string(text, field: 3)
      }
      return writer
    }
  }
}
