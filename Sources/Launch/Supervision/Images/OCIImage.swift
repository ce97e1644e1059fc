import Crypto
import Foundation
import JSONDocument

/// A container image with one uncompressed layer, for this machine's architecture.
struct OCIImage {
  #if arch(arm64)
    static let architecture: String = "arm64"
  #else
    static let architecture: String = "amd64"
  #endif

  var repository: String
  var tags: [String]
  /// The `config` member of the image configuration: entrypoint, environment and so on.
  var runtimeConfiguration: JSONValue
  var layer: TarArchive

  /// Whether `archive()` wrote this file on a machine of another architecture, or in a release
  /// that omitted `manifest.json`.
  static func isOutdated(archive: Data) -> Bool {
    let prefix = #"{"created":"1970-01-01T00:00:00Z","architecture":""#
    func has(_ text: String) -> Bool { archive.range(of: Data(text.utf8)) != nil }
    return has(prefix) && !(has(prefix + architecture) && has("manifest.json\0"))
  }

  /// The image as an OCI image layout in a tar archive, as `ctr images import` reads it. Its
  /// `manifest.json` names the same blobs for `docker load`.
  func archive() throws -> [UInt8] {
    var layout = TarArchive()
    func addBlob(_ bytes: [UInt8], type: String) throws -> JSONValue {
      let digest = SHA256.hash(data: bytes).map { String(format: "%02x", $0) }.joined()
      try layout.addFile("blobs/sha256/\(digest)", bytes)
      return [
        "mediaType": .string("application/vnd.oci.image.\(type)"),
        "digest": .string("sha256:\(digest)"), "size": .int(Int64(bytes.count)),
      ]
    }
    let layerDescriptor = try addBlob(layer.bytes, type: "layer.v1.tar")
    let configuration: JSONValue = [
      "created": "1970-01-01T00:00:00Z", "architecture": .string(Self.architecture), "os": "linux",
      "config": runtimeConfiguration,
      "rootfs": ["type": "layers", "diff_ids": [layerDescriptor["digest"] ?? .null]],
    ]
    let configurationDescriptor = try addBlob(
      Array(configuration.text.utf8), type: "config.v1+json")
    let manifest: JSONValue = [
      "schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json",
      "config": configurationDescriptor,
      "layers": [layerDescriptor],
    ]
    let descriptor = try addBlob(Array(manifest.text.utf8), type: "manifest.v1+json")
    let named = tags.map { tag in
      var named = descriptor
      named["annotations"] = [
        "io.containerd.image.name": .string("\(repository):\(tag)"),
        "org.opencontainers.image.ref.name": .string(tag),
      ]
      return named
    }
    let index: JSONValue = ["schemaVersion": 2, "manifests": .array(named)]
    try layout.addFile("index.json", Array(index.text.utf8))
    try layout.addFile("oci-layout", Array(#"{"imageLayoutVersion":"1.0.0"}"#.utf8))
    let entry: JSONValue = [
      "Config": Self.path(of: configurationDescriptor), "Layers": [Self.path(of: layerDescriptor)],
      "RepoTags": .array(tags.map { .string("\(repository):\($0)") }),
    ]
    try layout.addFile("manifest.json", Array(JSONValue.array([entry]).text.utf8))
    return layout.bytes
  }

  private static func path(of descriptor: JSONValue) -> JSONValue {
    .string("blobs/" + (descriptor["digest"]?.stringValue ?? "").replacing(":", with: "/"))
  }
}
