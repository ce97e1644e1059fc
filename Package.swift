// swift-tools-version: 6.1
import PackageDescription

let nio: Target.Dependency = .product(name: "NIOCore", package: "swift-nio")
let nioPosix: Target.Dependency = .product(name: "NIOPosix", package: "swift-nio")
let nioEmbedded: Target.Dependency = .product(name: "NIOEmbedded", package: "swift-nio")
let nioTLS: Target.Dependency = .product(name: "NIOTLS", package: "swift-nio")
let nioLocks: Target.Dependency = .product(name: "NIOConcurrencyHelpers", package: "swift-nio")
let nioSSL: Target.Dependency = .product(name: "NIOSSL", package: "swift-nio-ssl")
let nioHTTP1: Target.Dependency = .product(name: "NIOHTTP1", package: "swift-nio")
let nioHTTP2: Target.Dependency = .product(name: "NIOHTTP2", package: "swift-nio-http2")
let nioWebSocket: Target.Dependency = .product(name: "NIOWebSocket", package: "swift-nio")
let nioHPACK: Target.Dependency = .product(name: "NIOHPACK", package: "swift-nio-http2")
let x509: Target.Dependency = .product(name: "X509", package: "swift-certificates")
let asn1: Target.Dependency = .product(name: "SwiftASN1", package: "swift-asn1")
let crypto: Target.Dependency = .product(name: "Crypto", package: "swift-crypto")
let cryptoExtras: Target.Dependency = .product(name: "CryptoExtras", package: "swift-crypto")
let heap: Target.Dependency = .product(name: "HeapModule", package: "swift-collections")
let protobuf: Target.Dependency = .product(name: "SwiftProtobuf", package: "swift-protobuf")
let logging: Target.Dependency = .product(name: "Logging", package: "swift-log")
let yams: Target.Dependency = .product(name: "Yams", package: "Yams")
let toml: Target.Dependency = .product(name: "TOMLKit", package: "TOMLKit")
let grpc: Target.Dependency = .product(name: "GRPCCore", package: "grpc-swift-2")
let grpcProtobuf: Target.Dependency = .product(name: "GRPCProtobuf", package: "grpc-swift-protobuf")
let grpcTransport: Target.Dependency = .product(
  name: "GRPCNIOTransportHTTP2Posix", package: "grpc-swift-nio-transport")
let argumentParser: Target.Dependency = .product(
  name: "ArgumentParser", package: "swift-argument-parser")

// Indirect dependencies have exact versions too, so that a release can be rebuilt. SwiftPM warns of
// a package that no target names, so the executable names them for a platform that it never runs on.
let indirect: [Target.Dependency] = [
  ("Algorithms", "swift-algorithms"),
  ("AsyncAlgorithms", "swift-async-algorithms"),
  ("Atomics", "swift-atomics"),
  ("StructuredFieldValues", "swift-http-structured-headers"),
  ("HTTPTypes", "swift-http-types"),
  ("NIOExtras", "swift-nio-extras"),
  ("NIOTransportServices", "swift-nio-transport-services"),
  ("Numerics", "swift-numerics"),
  ("ServiceLifecycle", "swift-service-lifecycle"),
  ("SystemPackage", "swift-system"),
].map { .product(name: $0.0, package: $0.1, condition: .when(platforms: [.wasi])) }

// Links the Swift runtime into the release executable, so that it runs without a toolchain. Unlike
// `--static-swift-stdlib`, this leaves the compile commands as they are for the tests, and one
// build serves both. The libraries are those that the static Foundation needs.
let staticRuntime: LinkerSetting = .unsafeFlags(
  [
    "-static-stdlib", "-lCoreFoundation", "-l_FoundationICU", "-l_FoundationCShims",
    "-l_FoundationCollections", "-lswiftSynchronization",
  ], .when(configuration: .release))

// `tools/build/compile.sh` turns exclusivity checks off for dependencies only.
let exclusivity: SwiftSetting = .unsafeFlags(["-Xfrontend", "-enforce-exclusivity=checked"])

func name(of path: String) -> String { String(path.split(separator: "/").last ?? "") }

/// Modules that do no work per request or per stored object. Without optimization they compile in
/// about a third of the time. `tools/build/swift-frontend` has the same list for dependencies.
let unoptimizedModules: Set<String> = [
  "ChangeTrial", "ClusterConfiguration", "ClusterMessages", "ClusterTools", "CommandSandbox",
  "Commands", "ComponentHealth", "ContainerRuntime", "FindingAlerts", "GitHistory", "HostAgent",
  "HostEnrollment", "LocalCluster", "NodeSettings", "PluginProtocols", "TestAssets", "TimelineUI",
  "taffrail",
]

/// `tools/test --only` compiles a large module file by file, so that an edit recompiles only what it
/// affects.
let editedModules: Set<String> = Context.environment["TAFFRAIL_TESTED_MODULE"].map { [$0] } ?? []
let incremental: [String] = ["-no-whole-module-optimization", "-incremental", "-enable-batch-mode"]
/// Without it, a second compiler process writes the module, and expands all test macros again.
/// Libraries need that process: only its module file stays the same after an edit of a body.
let singlePass: [String] = ["-no-emit-module-separately-wmo"]

func settings(of name: String) -> [SwiftSetting] {
  let isEdited = editedModules.contains(name)
  // Cross-module optimization puts function bodies into the module file, so that an edit of one
  // recompiles all dependents.
  var flags = ["-disable-cmo"] + (isEdited ? incremental : [])
  if isEdited || unoptimizedModules.contains(name) {
    flags += ["-Onone", "-assert-config", "Release"]
  }
  return [exclusivity, .unsafeFlags(flags, .when(configuration: .release))]
}

/// A Swift module in `Sources`. The tests import the same code that the executable links.
func module(_ path: String, _ dependencies: [Target.Dependency] = []) -> Target {
  .target(
    name: name(of: path), dependencies: dependencies, path: "Sources/\(path)",
    swiftSettings: settings(of: name(of: path))
      + [.unsafeFlags(["-enable-testing"], .when(configuration: .release))])
}

func executable(_ name: String, _ dependencies: [Target.Dependency]) -> Target {
  .executableTarget(
    name: name, dependencies: dependencies + indirect, swiftSettings: settings(of: name),
    linkerSettings: [staticRuntime])
}

/// A library in `Tests` that several test targets share.
func testSupport(_ path: String, _ dependencies: [Target.Dependency]) -> Target {
  .target(
    name: name(of: path), dependencies: dependencies, path: "Tests/\(path)",
    swiftSettings: [.unsafeFlags(["-Onone", "-enable-testing"])])
}

/// A test target in `Tests`. Test code gains nothing from being optimized.
func tests(_ path: String, _ dependencies: [Target.Dependency] = [], exclude: [String] = [])
  -> Target
{
  .testTarget(
    name: path.hasSuffix("Tests") ? name(of: path) : "\(path)Tests", dependencies: dependencies,
    path: "Tests/\(path)", exclude: exclude,
    swiftSettings: [.unsafeFlags(["-Onone"] + (editedModules.isEmpty ? singlePass : incremental))])
}

let cTargets: [Target] = [
  .systemLibrary(
    name: "CSQLite", path: "Sources/Support/CSQLite", pkgConfig: "sqlite3",
    providers: [.apt(["libsqlite3-dev"])]),
  .systemLibrary(
    name: "CLZ4", path: "Sources/Support/CLZ4", pkgConfig: "liblz4",
    providers: [.apt(["liblz4-dev"])]),
  // The toolchain and the gRPC library need it as well.
  .systemLibrary(
    name: "CZlib", path: "Sources/Support/CZlib", pkgConfig: "zlib",
    providers: [.apt(["zlib1g-dev"])]),
  .systemLibrary(name: "CChecksum", path: "Sources/Support/CChecksum"),
  .systemLibrary(name: "CMalloc", path: "Sources/Support/CMalloc"),
  .systemLibrary(name: "CProcess", path: "Sources/Support/CProcess"),
  .systemLibrary(name: "CSeccomp", path: "Sources/Support/CSeccomp"),
  // `tools/build/compile.sh` sets the variable.
  .target(
    name: "CBuildCommit", path: "Sources/Support/CBuildCommit",
    cSettings: [
      .define("TAFFRAIL_COMMIT", to: "\"\(Context.environment["TAFFRAIL_COMMIT"] ?? "unknown")\"")
    ]),
  .target(
    name: "CKeyUsage", path: "Sources/Support/CKeyUsage",
    linkerSettings: [
      "CNIOBoringSSL_SSL_do_handshake", "CNIOBoringSSL_SSL_set_custom_verify",
      "_ZN4bssl13CNIOBoringSSL24ssl_cert_check_key_usageEPK6cbs_stNS0_15ssl_key_usage_tE",
    ].map { .unsafeFlags(["-Xlinker", "--wrap=\($0)"]) }),
  .target(name: "CSymbolVersions", path: "Sources/Support/CSymbolVersions"),
  // The program of the pause image.
  .target(name: "CPause", path: "Sources/Support/CPause"),
  // The files of the timeline page, which `assets.c` embeds.
  .target(name: "CTimelinePage", path: "Sources/Diagnosis/CTimelinePage", exclude: ["Assets"]),
]

// A group imports only from itself and the groups above it, which `tools/check-imports` enforces.
let modules: [Target] = [
  module("Support/AdaptiveTimeout"),
  module("Support/ChildProcesses", ["CProcess", "UserText"]),
  module("Support/UserText"),
  module("Support/ConnectionSupport", ["UserText", logging, nio, nioPosix, nioSSL]),
  module(
    "Support/Outbound",
    [
      "CKeyUsage", "CZlib", "UserText", asn1, crypto, cryptoExtras, nio, nioHTTP1, nioPosix, nioSSL,
      nioTLS,
    ]),
  module("Support/HTTPRelay", ["Outbound", nio, nioHTTP1, nioPosix]),
  module(
    "Support/HTTPServing",
    [
      "ConnectionSupport", "HTTPRelay", "JSONDocument", nio, nioHPACK, nioHTTP1, nioHTTP2, nioPosix,
      nioSSL, nioWebSocket,
    ]),
  module("Support/JSONDocument"),
  module("Support/ComponentHealth", ["JSONDocument"]),
  module("Support/MetricFamilies", ["ChildProcesses", "UserText"]),
  module(
    "Support/S3Client", ["HTTPRelay", "Outbound", "UserText", crypto, nio, nioHTTP1, nioPosix]),

  module("Store/Keyspace"),
  module("Store/EventLog", ["CChecksum", "CLZ4", "Keyspace"]),
  module(
    "Store/EtcdStore",
    [
      "AdaptiveTimeout",
      "ChildProcesses", "ConnectionSupport", "EventLog", "JSONDocument", "Keyspace",
      "MetricFamilies", "Outbound", "UserText", grpc, grpcProtobuf, grpcTransport, logging, nio,
      nioPosix, protobuf,
    ]),
  module("Store/Raft", ["AdaptiveTimeout"]),
  module(
    "Store/EventStore",
    [
      "AdaptiveTimeout", "CLZ4", "CMalloc", "CSQLite", "ChildProcesses", "ConnectionSupport",
      "EventLog", "Keyspace", "MetricFamilies", "Raft", "UserText", logging, nio, nioLocks, nioPosix,
      nioSSL, nioTLS, x509,
    ]),
  module(
    "Store/SecretEncryption",
    ["ChildProcesses", "JSONDocument", "Keyspace", "UserText", crypto, cryptoExtras, logging]),

  module("API/KubernetesCore", ["JSONDocument"]),
  module("API/YAMLDocument", ["JSONDocument", "KubernetesCore", "UserText", yams]),
  module("API/KubernetesSchema", ["JSONDocument", "KubernetesCore"]),
  module("API/CEL", ["JSONDocument", "KubernetesCore", "KubernetesSchema"]),
  module(
    "API/ClusterConfiguration",
    [
      "ChildProcesses", "JSONDocument", "KubernetesCore", "UserText", "YAMLDocument", asn1, crypto,
      cryptoExtras, x509,
    ]),
  module(
    "API/KubernetesClient",
    [
      "AdaptiveTimeout",
      "ChildProcesses", "ConnectionSupport", "HTTPRelay", "JSONDocument", "KubernetesCore",
      "MetricFamilies", "Outbound", "UserText", "YAMLDocument", heap, logging, nio, nioHPACK,
      nioHTTP1, nioHTTP2, nioLocks, nioPosix,
    ]),
  module(
    "API/ClusterMessages",
    [
      "ClusterConfiguration", "ComponentHealth", "JSONDocument", "Keyspace", "KubernetesClient",
      "KubernetesCore", "Raft",
    ]),
  module(
    "API/HostEnrollment",
    [
      "ChildProcesses", "ClusterConfiguration", "ComponentHealth", "JSONDocument", "KubernetesCore",
      crypto, cryptoExtras, x509,
    ]),
  module("API/KubernetesRules", ["CEL", "JSONDocument", "KubernetesCore", "KubernetesSchema"]),
  module("API/PeerViews", ["JSONDocument", "KubernetesCore"]),
  module("API/PortClaims", ["JSONDocument", "KubernetesCore"]),
  module("API/LogHistory", ["JSONDocument", "Keyspace", "KubernetesCore", "UserText"]),

  module(
    "Server/APIRegistry",
    [
      "JSONDocument", "Keyspace", "KubernetesCore", "KubernetesRules", "KubernetesSchema", asn1,
      crypto, logging, nio, x509,
    ]),
  module(
    "Server/Admission",
    [
      "APIRegistry", "CEL", "ClusterConfiguration", "JSONDocument", "Keyspace", "KubernetesCore",
      "KubernetesRules", "KubernetesSchema", asn1, logging, x509,
    ]),
  module(
    "Server/APIServer",
    [
      "APIRegistry", "Admission", "CEL", "CZlib", "ClusterConfiguration", "ComponentHealth",
      "ConnectionSupport", "HTTPRelay", "HTTPServing", "HostEnrollment", "JSONDocument", "Keyspace",
      "KubernetesCore", "KubernetesRules", "KubernetesSchema", "LogHistory", "MetricFamilies",
      "Outbound", "PeerViews", "UserText", "YAMLDocument", asn1, crypto, cryptoExtras, logging, nio,
      nioHTTP1, nioPosix, nioSSL, nioWebSocket, x509,
    ]),
  module(
    "Server/ClusterBackups",
    [
      "ChildProcesses", "ClusterConfiguration", "EtcdStore", "EventStore", "Keyspace",
      "KubernetesCore", "Outbound", "S3Client", "SecretEncryption", "UserText", crypto, logging,
    ]),
  module(
    "Server/ControllerManager",
    [
      "ClusterConfiguration", "JSONDocument", "KubernetesClient", "KubernetesCore", "PortClaims",
      asn1, crypto, logging, nioLocks, x509,
    ]),
  module(
    "Server/Scheduler",
    [
      "CEL", "JSONDocument", "KubernetesClient", "KubernetesCore", "MetricFamilies", heap, logging,
      nioLocks,
    ]),
  module(
    "Server/StoreHistory",
    ["EtcdStore", "EventStore", "Keyspace", "LogHistory", "SecretEncryption"]),
  module(
    "Server/ControlPlane",
    [
      "APIRegistry", "APIServer", "CZlib", "ChildProcesses", "ClusterBackups", "ClusterConfiguration",
      "ClusterMessages", "ComponentHealth", "ConnectionSupport", "ControllerManager", "EtcdStore",
      "EventStore", "HostEnrollment", "JSONDocument", "Keyspace", "KubernetesClient",
      "KubernetesCore", "KubernetesRules", "LogHistory", "MetricFamilies", "Raft", "Scheduler",
      "AdaptiveTimeout", "SecretEncryption", "StoreHistory", "UserText", "YAMLDocument", crypto,
      logging,
    ]),
  module(
    "Server/ClusterReader",
    [
      "APIRegistry", "JSONDocument", "Keyspace", "KubernetesClient", "KubernetesCore",
      "KubernetesRules", "KubernetesSchema",
    ]),

  module(
    "Node/PodNetwork",
    ["ChildProcesses", "ComponentHealth", "JSONDocument", "KubernetesCore", "UserText"]),
  module(
    "Node/ClusterDNS",
    [
      "ClusterConfiguration", "ConnectionSupport", "JSONDocument", "KubernetesClient",
      "KubernetesCore", "MetricFamilies", "PodNetwork", nio, nioPosix,
    ]),
  module(
    "Node/ContainerRuntime",
    [
      "ChildProcesses", "ConnectionSupport", "PodNetwork", "UserText", grpc, grpcProtobuf,
      grpcTransport, nio, protobuf, toml,
    ]),
  module(
    "Node/NodeSettings",
    [
      "ChildProcesses", "ClusterConfiguration", "JSONDocument", "KubernetesCore", "UserText",
      "YAMLDocument",
    ]),
  module("Node/PluginProtocols", [grpc, grpcProtobuf, grpcTransport, nio, nioPosix, protobuf]),
  module(
    "Node/ServiceProxy",
    [
      "ChildProcesses", "ClusterConfiguration", "ConnectionSupport", "JSONDocument",
      "KubernetesClient", "KubernetesCore", "MetricFamilies", "PeerViews", "PodNetwork",
      "PortClaims", logging, nio, nioHTTP1, nioPosix,
    ]),
  module(
    "Node/Kubelet",
    [
      "ChildProcesses", "ClusterConfiguration", "ClusterDNS", "ConnectionSupport",
      "ContainerRuntime", "HTTPRelay", "JSONDocument", "KubernetesClient", "KubernetesCore",
      "KubernetesRules", "KubernetesSchema", "MetricFamilies", "NodeSettings", "Outbound",
      "PeerViews", "PluginProtocols", "PodNetwork", "PortClaims", "ServiceProxy", "UserText",
      "YAMLDocument",
      crypto, logging, nio, nioHTTP1, nioPosix, nioSSL, protobuf, x509,
    ]),

  module(
    "Launch/Supervision",
    [
      "CPause", "ChildProcesses", "ClusterConfiguration", "ConnectionSupport", "ContainerRuntime",
      "HTTPRelay", "JSONDocument", "KubernetesClient", "KubernetesCore", "Outbound", "PodNetwork",
      "AdaptiveTimeout", crypto, nio, nioHTTP1, nioLocks, nioPosix,
    ]),
  module(
    "Launch/HostAgent",
    [
      "ChildProcesses", "ClusterConfiguration", "ComponentHealth", "ContainerRuntime",
      "HostEnrollment", "KubernetesClient", "KubernetesCore", "NodeSettings", "PodNetwork",
      "AdaptiveTimeout", "Supervision", "UserText", argumentParser,
    ]),
  module(
    "Launch/LocalCluster",
    [
      "ChildProcesses", "ClusterConfiguration", "ClusterMessages", "ContainerRuntime", "HostAgent",
      "JSONDocument", "KubernetesClient", "KubernetesCore", "NodeSettings", "PodNetwork",
      "Supervision", nio, nioPosix,
    ]),
  module(
    "Launch/ClusterTools",
    [
      "AdaptiveTimeout",
      "ChildProcesses", "ClusterBackups", "ClusterConfiguration", "ClusterMessages",
      "ClusterReader", "ComponentHealth", "EtcdStore", "EventStore", "HostEnrollment",
      "JSONDocument", "Keyspace", "KubernetesClient", "KubernetesCore", "S3Client",
      "SecretEncryption", asn1, crypto, logging, x509,
    ]),

  module(
    "Diagnosis/CommandSandbox",
    [
      "CSeccomp", "ChildProcesses", "HTTPRelay", "JSONDocument", "Outbound", "UserText",
      "YAMLDocument", nio, nioHTTP1, nioPosix,
    ]),
  module(
    "Diagnosis/ClusterChecks",
    [
      "APIRegistry", "APIServer", "Admission", "ClusterConfiguration", "ClusterDNS",
      "ClusterMessages", "ComponentHealth", "ControllerManager", "HostEnrollment", "JSONDocument",
      "Keyspace", "Kubelet", "KubernetesClient", "KubernetesCore", "KubernetesRules",
      "KubernetesSchema", "LogHistory", "PodNetwork", "PortClaims", "Scheduler", "ServiceProxy",
      "YAMLDocument", asn1, logging, nioPosix, x509,
    ]),
  module(
    "Diagnosis/ChangePlan",
    [
      "ChildProcesses", "ClusterChecks", "ClusterFork", "CommandSandbox", "ControlPlane",
      "JSONDocument", "Keyspace", "Kubelet", "KubernetesClient", "KubernetesCore",
      "KubernetesSchema", "LogHistory", "LogTools", "PastCluster", "UserText", logging,
    ]),
  module(
    "Diagnosis/ClusterFork",
    [
      "APIRegistry", "APIServer", "ClusterChecks", "ClusterConfiguration", "ClusterReader",
      "ControlPlane", "ControllerManager", "HostEnrollment", "JSONDocument", "Keyspace", "Kubelet",
      "KubernetesClient", "KubernetesCore", "KubernetesRules", "KubernetesSchema", "LogHistory",
      "LogTools", "PastCluster", "Scheduler", logging,
    ]),
  module(
    "Diagnosis/TimeExpressions",
    ["KubernetesCore"]),
  module(
    "Diagnosis/RecordedLog",
    [
      "ClusterReader", "EventStore", "HTTPServing", "JSONDocument", "Keyspace", "KubernetesClient",
      "KubernetesCore", "LogHistory", "MetricFamilies", "StoreHistory", "TimeExpressions",
      "UserText", nio, nioHTTP1, nioPosix,
    ]),
  module(
    "Diagnosis/PastCluster",
    [
      "APIServer", "ClusterChecks", "ClusterConfiguration", "ClusterReader", "EventStore",
      "JSONDocument", "Keyspace", "KubernetesClient", "KubernetesCore", "LogHistory", "RecordedLog",
      "SecretEncryption", "UserText", logging,
    ]),
  module(
    "Diagnosis/ChangeOwners",
    ["JSONDocument", "Keyspace", "KubernetesCore", "LogHistory", "UserText"]),
  module(
    "Diagnosis/GitHistory",
    [
      "ChangeOwners", "ChildProcesses", "JSONDocument", "KubernetesCore", "UserText",
      "YAMLDocument",
    ]),
  module(
    "Diagnosis/CauseSearch",
    [
      "ChangeOwners", "ClusterChecks", "JSONDocument", "Keyspace", "KubernetesCore", "LogHistory",
      "LogTools", "PastCluster", "RecordedLog", "UserText",
    ]),
  module(
    "Diagnosis/LogRevert",
    [
      "CauseSearch", "ChangeOwners", "ChangePlan", "ClusterChecks", "ClusterFork", "ClusterReader",
      "GitHistory", "JSONDocument", "Keyspace", "KubernetesClient", "KubernetesCore", "LogHistory",
      "LogTools", "PastCluster", "RecordedLog", "UserText", logging,
    ]),
  module(
    "Diagnosis/LogTools",
    [
      "ChangeOwners", "ChildProcesses", "ClusterReader", "EventLog", "EventStore", "JSONDocument",
      "Keyspace", "KubernetesClient", "KubernetesCore", "KubernetesRules", "KubernetesSchema",
      "LogHistory", "RecordedLog", "StoreHistory", "TimeExpressions", "UserText", "YAMLDocument",
    ]),
  module(
    "Diagnosis/ClusterRecorder",
    [
      "APIRegistry", "ChildProcesses", "ClusterReader", "ConnectionSupport", "EventStore",
      "HTTPServing", "JSONDocument", "Keyspace", "KubernetesClient", "KubernetesCore", "LogHistory",
      "LogTools", "MetricFamilies", "RecordedLog", "SecretEncryption", "StoreHistory", crypto,
      logging, nio, nioHTTP1, nioPosix, nioSSL,
    ]),
  module(
    "Diagnosis/FindingAlerts",
    [
      "APIServer", "CauseSearch", "ChangeOwners", "ChildProcesses", "ClusterChecks", "JSONDocument",
      "Keyspace", "KubernetesClient", "KubernetesCore", "LogHistory", "LogRevert", "LogTools",
      "MetricFamilies", "PastCluster", "RecordedLog", "UserText",
    ]),
  module(
    "Diagnosis/ChangeTrial",
    [
      "APIServer", "CauseSearch", "ChangeOwners", "ChangePlan", "ChildProcesses", "ClusterChecks",
      "ClusterConfiguration", "ClusterFork", "FindingAlerts", "HTTPRelay", "HTTPServing",
      "JSONDocument", "Keyspace", "KubernetesClient", "KubernetesCore", "LogHistory", "LogRevert",
      "LogTools", "Outbound", "PastCluster", "RecordedLog", logging, nio, nioHTTP1, nioPosix, nioSSL,
    ]),
  module(
    "Diagnosis/TimelineUI",
    [
      "CTimelinePage", "ChangeOwners", "ClusterChecks", "ClusterConfiguration",
      "ClusterMessages", "ClusterTools", "FindingAlerts", "HTTPServing", "JSONDocument", "Keyspace",
      "KubernetesClient", "KubernetesCore", "KubernetesRules", "KubernetesSchema", "LogHistory",
      "LogTools", "PastCluster", "RecordedLog", "YAMLDocument", nio, nioHTTP1, nioPosix,
    ]),

  module(
    "Tools/ClusterImport",
    [
      "APIRegistry", "APIServer", "ChildProcesses", "ClusterBackups", "ClusterChecks",
      "ClusterConfiguration", "ClusterFork", "ClusterReader", "ClusterTools", "ControllerManager",
      "EventStore", "HostEnrollment", "JSONDocument", "Keyspace", "KubernetesClient",
      "KubernetesCore", "KubernetesRules", "KubernetesSchema", "LogTools", "NodeSettings",
      "PastCluster", "PortClaims", "SecretEncryption", "YAMLDocument", logging,
    ]),
  module("Tools/Linearizability"),
  module(
    "Tools/TestAssets",
    [
      "APIServer", "ChildProcesses", "ClusterConfiguration", "ControlPlane", "HTTPServing",
      "JSONDocument", "KubernetesClient", "KubernetesCore", "UserText", logging, nio, nioHTTP1,
      nioPosix,
    ]),
  module("Tools/StoreSimulation", ["EventLog", "EventStore", "Keyspace", "Raft"]),
  module(
    "Tools/DevelopmentTools",
    [
      "CSeccomp", "CZlib", "ChildProcesses", "ClusterConfiguration", "ClusterTools", "ControlPlane",
      "EtcdStore", "EventLog", "EventStore", "JSONDocument", "Keyspace", "KubernetesClient",
      "KubernetesCore", "KubernetesRules", "KubernetesSchema", "Linearizability", "Raft",
      "ServiceProxy", "StoreSimulation", logging, nio, nioHTTP1, nioLocks, nioPosix, nioSSL,
      protobuf,
    ]),

  module(
    "Tools/Commands",
    [
      "CauseSearch", "ChangeOwners", "ChangePlan", "ChangeTrial", "ChildProcesses", "ClusterBackups",
      "ClusterChecks", "ClusterConfiguration", "ClusterFork", "ClusterImport", "ClusterMessages",
      "ClusterReader", "ClusterRecorder", "ClusterTools", "ConnectionSupport", "ContainerRuntime",
      "ControlPlane", "DevelopmentTools", "EtcdStore", "EventStore", "FindingAlerts", "GitHistory",
      "HostAgent", "HostEnrollment", "JSONDocument", "Keyspace", "Kubelet", "KubernetesClient",
      "KubernetesCore", "LocalCluster", "LogRevert", "LogTools", "NodeSettings", "PastCluster",
      "Raft", "RecordedLog", "S3Client", "SecretEncryption", "StoreHistory", "StoreSimulation",
      "Supervision", "TestAssets", "TimelineUI", "UserText", "YAMLDocument", argumentParser,
      logging,
    ]),

  executable(
    "taffrail",
    ["CBuildCommit", "CSymbolVersions", "Commands", "ConnectionSupport", "NodeSettings"]),
]

let testTargets: [Target] = [
  testSupport("TestSupport", ["Raft"]),
  testSupport(
    "ClusterHarness",
    ["ChildProcesses", "JSONDocument", "TestSupport", nio, nioLocks, nioPosix, nioSSL]),
  testSupport(
    "Diagnosis/HistoryFixtures", ["EventStore", "JSONDocument", "Keyspace", "LogTools", logging]),
  testSupport(
    "Server/ControllerFixtures",
    ["ControllerManager", "JSONDocument", "KubernetesClient", "KubernetesCore"]),

  tests("Support/AdaptiveTimeoutTests", ["AdaptiveTimeout"]),
  tests("Support/ChildProcessesTests", ["ChildProcesses"]),
  tests("Support/ConnectionSupportTests", ["ConnectionSupport"]),
  tests("Support/HTTPRelayTests", ["HTTPRelay", "Outbound", nio, nioHTTP1, nioPosix]),
  tests(
    "Support/OutboundTests",
    [
      "Outbound", "TestSupport", asn1, crypto, cryptoExtras, nio, nioEmbedded, nioHTTP1, nioSSL,
      x509,
    ]),
  tests("Support/UserTextTests", ["TestSupport", "UserText"]),
  tests("Support/JSONDocumentTests", ["JSONDocument"]),
  tests("Support/MetricFamiliesTests", ["MetricFamilies"]),

  tests(
    "Store/EtcdStoreTests",
    [
      "ClusterConfiguration", "EtcdStore", "EventLog", "EventStore", "Keyspace", "TestSupport",
      logging,
    ]),
  tests("Store/EventLogTests", ["EventLog", "TestSupport"]),
  tests(
    "Store/EventStoreTests",
    [
      "CSQLite", "EventLog", "EventStore", "Keyspace", "Raft", "TestSupport", asn1, crypto, logging,
      nio, nioEmbedded, nioLocks, nioPosix, nioSSL, x509,
    ]),
  tests("Store/KeyspaceTests", ["Keyspace", "TestSupport"]),
  tests("Store/RaftTests", ["Raft"]),
  tests(
    "Store/SecretEncryptionTests",
    ["EventStore", "Keyspace", "SecretEncryption", "TestSupport", crypto, logging]),

  tests(
    "API/ClusterConfigurationTests",
    [
      "ChildProcesses", "ClusterConfiguration", "ClusterMessages", "KubernetesCore", "TestSupport",
      "YAMLDocument", asn1, crypto, cryptoExtras, x509,
    ]),
  tests("API/ClusterMessagesTests", ["ClusterMessages", "JSONDocument", "Raft"]),
  tests(
    "API/KubernetesAPITests",
    [
      "CEL", "ChildProcesses", "JSONDocument", "KubernetesCore", "KubernetesRules",
      "KubernetesSchema", "TestSupport",
    ]),
  tests(
    "API/KubernetesClientTests",
    [
      "JSONDocument", "KubernetesClient", "KubernetesCore", "MetricFamilies", "Outbound",
      "TestSupport", asn1, crypto, nio, nioHTTP1, nioHTTP2, nioLocks, nioPosix, nioSSL, x509,
      "AdaptiveTimeout",
    ]),

  tests(
    "Server/APIServerTests",
    [
      "APIRegistry", "APIServer", "Admission", "CZlib", "ChildProcesses", "ClusterConfiguration",
      "EventStore", "HTTPRelay", "HTTPServing", "HostEnrollment", "JSONDocument", "Keyspace",
      "KubernetesCore", "KubernetesRules", "KubernetesSchema", "LogHistory", "Outbound", "PeerViews",
      "Raft", "TestSupport", "YAMLDocument", asn1, crypto, cryptoExtras, logging, nio, nioEmbedded,
      nioHPACK, nioHTTP1, nioHTTP2, nioPosix, nioSSL, nioWebSocket, x509,
    ]),
  tests(
    "Server/ClusterBackupsTests",
    ["ClusterBackups", "EventStore", "Keyspace", "S3Client", "TestSupport"]),
  tests(
    "Server/ControlPlaneTests",
    [
      "APIServer", "ChildProcesses", "ClusterConfiguration", "ControlPlane", "ControllerFixtures",
      "ClusterMessages", "ComponentHealth",
      "ControllerManager", "JSONDocument", "Keyspace", "KubernetesClient", "KubernetesCore",
      "Scheduler", "TestSupport", "YAMLDocument", crypto, logging, nioLocks, x509,
    ]),
  tests(
    "Server/ControllerManagerTests",
    [
      "ControllerFixtures", "ControllerManager", "JSONDocument", "KubernetesClient",
      "KubernetesCore", "PortClaims", "TestSupport", crypto, nioLocks, x509,
    ]),
  tests(
    "Server/SchedulerTests",
    [
      "JSONDocument", "KubernetesClient", "KubernetesCore", "MetricFamilies", "Scheduler",
      "TestSupport",
    ]),
  tests("Server/ClusterReaderTests", ["ClusterReader", "JSONDocument", "KubernetesCore"]),

  tests(
    "Node/ClusterDNSTests",
    [
      "ClusterConfiguration", "ClusterDNS", "JSONDocument", "KubernetesCore", "MetricFamilies",
      "PodNetwork", "TestSupport", nio, nioPosix,
    ]),
  tests(
    "Node/ContainerRuntimeTests",
    [
      "ChildProcesses", "ConnectionSupport", "ContainerRuntime", "JSONDocument", "KubernetesCore",
      "PodNetwork", "TestSupport", grpc, grpcProtobuf, grpcTransport, nio, toml,
    ]),
  tests(
    "Node/KubeletTests",
    [
      "ChildProcesses", "ClusterConfiguration", "ClusterDNS", "ContainerRuntime", "JSONDocument",
      "Kubelet", "KubernetesClient", "KubernetesCore", "KubernetesSchema", "MetricFamilies",
      "NodeSettings", "PeerViews", "PluginProtocols", "PodNetwork", "TestSupport", "YAMLDocument",
      asn1, logging, nio, nioHTTP1, nioPosix, nioSSL, x509,
    ]),
  .target(name: "CSimulatedSystem", path: "Tests/Node/CSimulatedSystem"),
  // A program of its own, because it replaces the executor, clocks and threads of its process.
  .executableTarget(
    name: "NodeSimulation",
    dependencies: [
      "CSimulatedSystem", "ChildProcesses", "ContainerRuntime", "JSONDocument", "Kubelet",
      "KubernetesClient", "KubernetesCore", "KubernetesSchema", "NodeSettings", "PluginProtocols",
      "Raft", "ServiceProxy", argumentParser, heap, logging, protobuf,
    ], path: "Tests/Node/NodeSimulation",
    swiftSettings: [.unsafeFlags(["-Onone"] + (editedModules.isEmpty ? [] : incremental))]),
  tests(
    "Node/PodNetworkTests",
    ["ChildProcesses", "JSONDocument", "KubernetesCore", "PodNetwork", "TestSupport"]),
  tests(
    "Node/ServiceProxyTests",
    [
      "ChildProcesses", "JSONDocument", "KubernetesClient", "KubernetesCore", "MetricFamilies",
      "PeerViews", "PodNetwork",
      "ServiceProxy", "TestSupport", logging,
    ]),

  tests(
    "Launch/HostAgentTests",
    [
      "ChildProcesses", "ClusterConfiguration", "HTTPServing", "HostAgent", "HostEnrollment",
      "KubernetesCore", "NodeSettings", "Raft", "Supervision", "TestSupport", argumentParser, nio,
    ]),
  tests(
    "Launch/LocalClusterTests",
    [
      "ChildProcesses", "ClusterConfiguration", "HostAgent", "KubernetesCore", "LocalCluster",
      "Supervision", "TestSupport", nio, nioPosix,
    ]),
  tests(
    "Launch/SupervisionTests",
    [
      "ChildProcesses", "ClusterConfiguration", "ContainerRuntime", "JSONDocument",
      "KubernetesCore", "PodNetwork", "Supervision", "TestSupport", nio, nioHTTP1, nioLocks,
      nioPosix, nioSSL,
    ]),
  tests(
    "Launch/ClusterToolsTests",
    [
      "ClusterConfiguration", "ClusterMessages", "ClusterTools", "EventStore", "JSONDocument",
      "Keyspace", "KubernetesClient", "TestSupport", logging,
    ]),

  tests(
    "Diagnosis/CauseSearchTests",
    [
      "CauseSearch", "ChangeOwners", "ClusterChecks", "HistoryFixtures", "JSONDocument", "Keyspace",
      "KubernetesCore", "LogHistory", "LogTools", "StoreHistory", "TestSupport",
    ]),
  tests(
    "Diagnosis/ChangePlanTests",
    [
      "ChangePlan", "ClusterChecks", "ClusterFork", "JSONDocument", "Keyspace", "KubernetesCore",
      "KubernetesSchema",
    ]),
  tests(
    "Diagnosis/ChangeTrialTests",
    [
      "ChangeTrial", "ClusterChecks", "HistoryFixtures", "JSONDocument", "Keyspace",
      "KubernetesCore", "LogHistory", nioHTTP1,
    ]),
  tests(
    "Diagnosis/ClusterChecksTests",
    [
      "ClusterChecks", "JSONDocument", "Keyspace", "KubernetesCore", "Raft", "TestSupport",
      "YAMLDocument", crypto, x509,
    ]),
  tests(
    "Diagnosis/ClusterForkTests",
    [
      "APIServer", "ClusterFork", "ClusterReader", "JSONDocument", "Keyspace", "KubernetesClient",
      "KubernetesCore", "LogHistory", "LogTools", "PastCluster", logging,
    ]),
  tests(
    "Diagnosis/ClusterRecorderTests",
    [
      "ClusterChecks", "ClusterReader", "ClusterRecorder", "EventStore", "FindingAlerts",
      "JSONDocument", "Keyspace", "KubernetesCore", "LogHistory", "LogTools", "PastCluster",
      "RecordedLog",
    ]),
  tests("Diagnosis/CommandSandboxTests", ["ChildProcesses", "CommandSandbox", "TestSupport"]),
  tests(
    "Diagnosis/LogRevertTests",
    [
      "ChangeOwners", "GitHistory", "JSONDocument", "Keyspace", "KubernetesCore", "LogHistory",
      "LogRevert",
    ]),
  tests(
    "Diagnosis/LogToolsTests",
    [
      "ChildProcesses", "HistoryFixtures", "JSONDocument", "Keyspace", "KubernetesCore",
      "LogHistory", "LogTools", "PastCluster", "TestSupport", "UserText", "YAMLDocument",
    ]),
  tests(
    "Diagnosis/TimelineUITests",
    [
      "ChangeOwners", "ClusterChecks", "FindingAlerts", "JSONDocument", "Keyspace", "KubernetesCore",
      "LogHistory", "TimelineUI",
    ]),

  tests(
    "Tools/ClusterImportTests",
    [
      "ClusterChecks", "ClusterImport", "ClusterReader", "ClusterTools", "ControllerManager",
      "JSONDocument", "Keyspace", "KubernetesCore", "KubernetesRules", "KubernetesSchema",
      "LogTools", "PastCluster",
    ]),
  tests(
    "Tools/CommandsTests",
    [
      "ClusterConfiguration", "Commands", "HostAgent", "HostEnrollment", "NodeSettings",
      "TestSupport", argumentParser,
    ]),
  tests(
    "Tools/DevelopmentToolsTests",
    ["ChildProcesses", "DevelopmentTools", "JSONDocument", "KubernetesCore", "TestSupport", nio]),
  tests("Tools/LinearizabilityTests", ["Linearizability"]),
  tests("Tools/StoreSimulationTests", ["EventLog", "StoreSimulation"]),
  tests("Tools/TestAssetsTests", ["APIServer", "ClusterConfiguration", "TestAssets"]),

  tests("Documentation", ["ChildProcesses", "TestSupport"]),
  // These two run the built executable. A dependency on its target would give the test bundle the
  // executable's linker settings.
  tests(
    "Process",
    [
      "ChangePlan", "ChildProcesses", "ClusterBackups", "ClusterConfiguration", "ClusterFork",
      "ClusterHarness", "ClusterMessages", "ClusterReader", "ConnectionSupport", "EtcdStore",
      "EventStore", "JSONDocument", "Keyspace", "KubernetesClient", "KubernetesCore",
      "KubernetesSchema", "LogTools", "PastCluster", "S3Client", "SecretEncryption", "TestSupport",
      logging, nio, nioLocks, nioPosix,
    ],
    exclude: [
      "Clients", "Corpus", "Incidents", "KubectlTour", "Monitoring", "Outbound", "Owners",
      "Recorder", "Releases", "TimelinePage", "Try", "Twin",
    ]),
  tests(
    "EndToEnd",
    ["ChildProcesses", "ClusterConfiguration", "ClusterHarness", "Supervision", "TestSupport"],
    exclude: [
      "Clients", "Emulation", "Guest", "Host", "Plugins", "Registry", "Reports", "Soak", "Tooling",
      "Twin",
    ]),
]

let package = Package(
  name: "taffrail",
  products: [.executable(name: "taffrail", targets: ["taffrail"])],
  dependencies: [
    .package(url: "https://github.com/apple/swift-nio", exact: "2.101.2"),
    .package(url: "https://github.com/apple/swift-nio-ssl", exact: "2.37.6"),
    .package(url: "https://github.com/apple/swift-nio-http2", exact: "1.46.0"),
    .package(url: "https://github.com/apple/swift-certificates", exact: "1.21.1"),
    .package(url: "https://github.com/apple/swift-asn1.git", exact: "1.7.4"),
    .package(url: "https://github.com/apple/swift-crypto", exact: "4.5.2"),
    .package(url: "https://github.com/apple/swift-protobuf", exact: "1.39.0"),
    .package(url: "https://github.com/grpc/grpc-swift-2", exact: "2.4.3"),
    .package(url: "https://github.com/grpc/grpc-swift-nio-transport", exact: "2.9.2"),
    .package(url: "https://github.com/grpc/grpc-swift-protobuf", exact: "2.4.1"),
    .package(url: "https://github.com/jpsim/Yams", exact: "6.2.2"),
    .package(url: "https://github.com/LebJe/TOMLKit", exact: "0.6.0"),
    .package(url: "https://github.com/apple/swift-argument-parser", exact: "1.8.2"),
    .package(url: "https://github.com/apple/swift-collections", exact: "1.6.0"),
    .package(url: "https://github.com/apple/swift-log", exact: "1.16.2"),
    // Dependencies of the packages above; see `indirect`.
    .package(url: "https://github.com/apple/swift-algorithms.git", exact: "1.2.1"),
    .package(url: "https://github.com/apple/swift-async-algorithms.git", exact: "1.1.4"),
    .package(url: "https://github.com/apple/swift-atomics.git", exact: "1.3.0"),
    .package(url: "https://github.com/apple/swift-http-structured-headers.git", exact: "1.7.0"),
    .package(url: "https://github.com/apple/swift-http-types.git", exact: "1.8.0"),
    .package(url: "https://github.com/apple/swift-nio-extras.git", exact: "1.35.2"),
    .package(url: "https://github.com/apple/swift-nio-transport-services.git", exact: "1.28.0"),
    .package(url: "https://github.com/apple/swift-numerics.git", exact: "1.1.1"),
    .package(url: "https://github.com/swift-server/swift-service-lifecycle.git", exact: "2.13.0"),
    .package(url: "https://github.com/apple/swift-system.git", exact: "1.8.1"),
  ],
  targets: cTargets + modules + testTargets,
  swiftLanguageModes: [.v6]
)

#if arch(arm64)
  let targetsARM64: Bool = true
#else
  // `tools/cross-build` sets the variable.
  let targetsARM64: Bool = Context.environment["TAFFRAIL_TARGET"]?.hasPrefix("aarch64") == true
#endif

// Unoptimized ARM64 code comes from LLVM's GlobalISel, which puts a 128-bit argument of a tail call,
// and all later ones, into the wrong registers. Every async call is a tail call, and `IPAddress` and
// `Quantity` hold such integers. See https://github.com/swiftlang/swift/issues/91204.
for target in modules + testTargets where targetsARM64 {
  target.swiftSettings =
    (target.swiftSettings ?? []) + [.unsafeFlags(["-Xllvm", "-aarch64-enable-global-isel-at-O=-1"])]
}

/// Returns the named targets of this package, and those that they depend on at any depth.
func closure(of names: [String], in targets: [Target]) -> Set<String> {
  var found: Set<String> = []
  var pending = names
  while let next = pending.popLast() {
    guard found.insert(next).inserted else { continue }
    pending += targets.first { $0.name == next }.map(importedTargets) ?? []
  }
  return found
}

func importedTargets(of target: Target) -> [String] {
  target.dependencies.compactMap { if case .byNameItem(let name, _) = $0 { name } else { nil } }
}

// `tools/test --only` builds some test targets alone. If they use no package, none is fetched.
if let selected = Context.environment["TAFFRAIL_TEST_TARGETS"]?.split(separator: ",") {
  let needed = closure(of: selected.map(String.init), in: package.targets)
  let usesPackages = package.targets.contains {
    needed.contains($0.name) && importedTargets(of: $0).count < $0.dependencies.count
  }
  package.targets.removeAll { !needed.contains($0.name) && ($0.isTest || !usesPackages) }
  if !usesPackages { (package.products, package.dependencies) = ([], []) }
}

// SwiftPM recompiles only the direct dependents of a changed module, but an indirect one has that
// module's struct layouts in its code too. `tools/check-imports` allows no import of these entries.
for target in package.targets {
  let direct = importedTargets(of: target)
  target.dependencies += closure(of: direct, in: package.targets).subtracting(direct).sorted()
    .map { .target(name: $0) }
}
