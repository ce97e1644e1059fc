import JSONDocument
import KubernetesCore

extension DefinitionChecker {
  mutating func checkConversion() {
    guard let conversion = object.at("spec", "conversion"), conversion.objectValue != nil else {
      return
    }
    let place = "spec.conversion"
    let strategy = conversion["strategy"]?.stringValue ?? ""
    let webhook = conversion["webhook"]
    let client = webhook?["clientConfig"]
    let reviews = (webhook?["conversionReviewVersions"]?.arrayValue ?? []).compactMap(\.stringValue)
    if strategy.isEmpty {
      add(.required("\(place).strategy"))
    } else if strategy != "None", strategy != "Webhook" {
      add(.notSupported("\(place).strategy", .string(strategy), ["None", "Webhook"]))
    }
    if object.at("spec", "preserveUnknownFields") == true, strategy != "None" {
      add(
        .invalid(
          "\(place).strategy", .string(strategy),
          "must be None if spec.preserveUnknownFields is true"))
    }
    guard strategy == "Webhook" else {
      if client != nil {
        add(
          .forbidden(
            "\(place).webhookClientConfig",
            "should not be set when strategy is not set to Webhook"))
      }
      if !reviews.isEmpty {
        add(
          .forbidden(
            "\(place).conversionReviewVersions",
            "should not be set when strategy is not set to Webhook"))
      }
      return
    }
    if let client, client.objectValue != nil {
      errors += WebhookClientRules.errors(in: client, "\(place).webhookClientConfig")
      errors += bundleErrors(client, "\(place).webhookClientConfig")
    } else {
      add(
        .required("\(place).webhookClientConfig", "required when strategy is set to Webhook"))
    }
    let field = "\(place).conversionReviewVersions"
    if reviews.isEmpty {
      add(.required(field))
      return
    }
    var seen: Set<String> = []
    for (index, version) in reviews.enumerated() {
      if !seen.insert(version).inserted {
        add(.invalid("\(field)[\(index)]", .string(version), "duplicate version"))
        continue
      }
      label(version, "\(field)[\(index)]")
    }
    if seen.isDisjoint(with: ["v1", "v1beta1"]) {
      add(
        .invalid(
          field, .array(reviews.map { .string($0) }), "must include at least one of v1, v1beta1"))
    }
  }

  /// A bundle that holds no certificate is refused once the definition is established, unless it had
  /// such a one before.
  private func bundleErrors(_ client: JSONValue, _ field: String) -> [FieldError] {
    guard let bundle = client["caBundle"]?.stringValue, !Self.isBundle(bundle), let old,
      CustomResourceDefinition.isTrue("Established", old), Self.hasUsableBundle(old)
    else { return [] }
    return [
      .invalid(
        "\(field).caBundle", .string(bundle),
        "unable to load root certificates: unable to parse bytes as PEM block")
    ]
  }

  /// Whether the conversion webhook's bundle holds a certificate, or there is none to hold any. Without
  /// one a new definition is not served.
  static func hasUsableBundle(_ definition: JSONValue) -> Bool {
    let path = ["spec", "conversion", "webhook", "clientConfig", "caBundle"]
    return isBundle(definition.at(path: path)?.stringValue ?? "")
  }

  private static func isBundle(_ encoded: String) -> Bool {
    encoded.isEmpty
      || String(decoding: Base64.decode(encoded) ?? [], as: UTF8.self)
        .contains("-----BEGIN CERTIFICATE-----")
  }
}
