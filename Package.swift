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

// Links the Swift runtime into the release executable, so that it runs without a toolchain. Unlike
// `--static-swift-stdlib`, this leaves the compile commands as they are for the tests, and one
// build serves both. The libraries are those that the static Foundation needs.
let staticRuntime: LinkerSetting = .unsafeFlags(
  [
    "-static-stdlib", "-lCoreFoundation", "-l_FoundationICU", "-l_FoundationCShims",
    "-l_FoundationCollections", "-lswiftSynchronization",
  ], .when(configuration: .release))

// Modules are listed bottom up: each may import only what stands above it here.
let package = Package(
  name: "taffrail",
  products: [
    .executable(name: "taffrail", targets: ["taffrail"])
  ],
  dependencies: [
    .package(url: "https://github.com/apple/swift-nio", from: "2.101.0"),
    .package(url: "https://github.com/apple/swift-nio-ssl", from: "2.37.0"),
    .package(url: "https://github.com/apple/swift-nio-http2", from: "1.46.0"),
    .package(url: "https://github.com/apple/swift-certificates", from: "1.21.0"),
    .package(url: "https://github.com/apple/swift-asn1.git", from: "1.7.0"),
    .package(url: "https://github.com/apple/swift-crypto", from: "4.5.0"),
    .package(url: "https://github.com/apple/swift-protobuf", from: "1.39.0"),
    .package(url: "https://github.com/grpc/grpc-swift-2", from: "2.4.0"),
    .package(url: "https://github.com/grpc/grpc-swift-nio-transport", from: "2.9.0"),
    .package(url: "https://github.com/grpc/grpc-swift-protobuf", from: "2.4.0"),
    .package(url: "https://github.com/jpsim/Yams", from: "6.2.0"),
    .package(url: "https://github.com/apple/swift-argument-parser", from: "1.8.0"),
    .package(url: "https://github.com/apple/swift-collections", from: "1.6.0"),
    .package(url: "https://github.com/apple/swift-log", from: "1.16.0"),
  ],
  targets: [
    .systemLibrary(
      name: "CSQLite", pkgConfig: "sqlite3", providers: [.apt(["libsqlite3-dev"])]),
    .systemLibrary(name: "CLZ4", pkgConfig: "liblz4", providers: [.apt(["liblz4-dev"])]),
    // The toolchain and the gRPC library need it as well.
    .systemLibrary(name: "CZlib", pkgConfig: "zlib", providers: [.apt(["zlib1g-dev"])]),

    .systemLibrary(name: "CChecksum"),
    .systemLibrary(name: "CMalloc"),
    .systemLibrary(name: "CProcess"),
    // The program of the pause image.
    .target(name: "CPause"),

    // Leaves: neither NIO nor Foundation.
    .target(name: "JSONDocument"),
    .target(name: "SeededRuns"),
    .target(name: "ChildProcesses", dependencies: ["CProcess"]),
    .target(name: "Raft", dependencies: ["SeededRuns"]),
    .target(name: "Keyspace"),
    .target(name: "EventLog", dependencies: ["CLZ4", "CChecksum"]),
    .target(name: "Linearizability"),
    .target(name: "MetricFamilies", dependencies: ["ChildProcesses"]),

    // TLS credentials that follow their files.
    .target(name: "TLSCredentials", dependencies: [nioSSL, logging]),

    // The open file limit, and the log of saturated listeners.
    .target(name: "ConnectionLimits", dependencies: [nio, nioPosix, logging]),

    // Channel handlers that gRPC clients need for servers written in Go.
    .target(name: "GRPCSupport", dependencies: [nio]),

    // The store.
    .target(
      name: "EventStore",
      dependencies: [
        "ConnectionLimits",
        "SeededRuns", "Raft", "Keyspace", "EventLog", "ChildProcesses", "MetricFamilies", "CSQLite",
        "CLZ4", "CMalloc", "TLSCredentials", nio, nioPosix, nioSSL, x509, logging, nioLocks, nioTLS,
      ]),

    // The store on an etcd cluster.
    .target(
      name: "EtcdStore",
      dependencies: [
        "EventStore", "GRPCSupport", "JSONDocument", "Keyspace", "MetricFamilies", nio, nioPosix,
        nioSSL, logging, protobuf,
        .product(name: "GRPCCore", package: "grpc-swift-2"),
        .product(name: "GRPCNIOTransportHTTP2", package: "grpc-swift-nio-transport"),
        .product(name: "GRPCProtobuf", package: "grpc-swift-protobuf"),
      ]),

    // etcd processes for tests and benchmarks.
    .target(name: "LocalEtcd", dependencies: ["ChildProcesses"]),

    // Requests and connections that are passed on to another server.
    .target(name: "HTTPRelay", dependencies: [nio, nioPosix, nioSSL, nioHTTP1, nioTLS]),

    // An HTTP/1.1 and HTTP/2 server with its limits; independent of Kubernetes.
    .target(
      name: "HTTPServing",
      dependencies: [
        "ConnectionLimits", "HTTPRelay", nio, nioPosix, nioSSL, nioHTTP1, nioHTTP2, nioHPACK,
        nioWebSocket,
      ]),

    // The API.
    .target(name: "KubernetesCore", dependencies: ["JSONDocument"]),
    .target(name: "KubernetesSchema", dependencies: ["KubernetesCore", "JSONDocument"]),
    .target(name: "CEL", dependencies: ["KubernetesSchema", "KubernetesCore", "JSONDocument"]),
    .target(
      name: "KubernetesRules",
      dependencies: ["CEL", "KubernetesSchema", "KubernetesCore", "JSONDocument"]),
    .target(
      name: "ClusterConfiguration",
      dependencies: ["ChildProcesses", "KubernetesCore", yams, x509, asn1, crypto, cryptoExtras]),
    .target(
      name: "HostEnrollment",
      dependencies: ["ClusterConfiguration", "JSONDocument", "KubernetesCore", x509, crypto]),
    .target(
      name: "KubernetesClient",
      dependencies: [
        heap, "KubernetesCore", "JSONDocument", nio, nioPosix, nioSSL, nioHTTP1, yams, logging,
        nioLocks, nioTLS, "TLSCredentials",
      ]),
    // Queries on the history of any store, and the wire format of the history API.
    .target(name: "LogHistory", dependencies: ["KubernetesCore", "JSONDocument", "Keyspace"]),
    .target(
      name: "APIRegistry",
      dependencies: [
        "KubernetesCore", "KubernetesRules", "KubernetesSchema", "JSONDocument", "Keyspace", nio,
        x509, asn1, crypto, logging,
      ]),
    .target(
      name: "Admission",
      dependencies: [
        "APIRegistry", "JSONDocument", "Keyspace", "KubernetesRules", "CEL", "KubernetesSchema",
        "KubernetesCore", x509, asn1, logging,
      ]),
    .target(
      name: "APIServer",
      dependencies: [
        "LogHistory",
        "Admission", "APIRegistry", "HTTPRelay", "HTTPServing", "KubernetesCore", "KubernetesRules",
        "KubernetesSchema", "JSONDocument", "Keyspace", "MetricFamilies", "CZlib", nio, nioPosix,
        nioSSL, nioHTTP1, nioWebSocket, x509, asn1, crypto, cryptoExtras, yams, logging,
        "TLSCredentials",
      ]),

    // Encryption of Secrets at rest, between the API and the store.
    .target(
      name: "SecretEncryption",
      dependencies: [
        "ChildProcesses", "ClusterConfiguration", "JSONDocument", "Keyspace", crypto, cryptoExtras,
        logging,
      ]),

    // Continuous backup to S3-compatible storage.
    .target(
      name: "S3Client", dependencies: ["HTTPRelay", nio, nioPosix, nioSSL, nioHTTP1, crypto]),
    .target(
      name: "BucketBackup",
      dependencies: [
        "ChildProcesses", "ClusterConfiguration", "EventStore", "Keyspace", "KubernetesCore",
        "S3Client", "SecretEncryption", crypto, logging,
      ]),

    // The history in a replica's projection, with Secrets decrypted.
    .target(
      name: "ProjectionHistory",
      dependencies: ["LogHistory", "SecretEncryption", "EventStore", "Keyspace"]),

    // Reconcilers.
    .target(
      name: "ControllerManager",
      dependencies: [
        "KubernetesClient", "KubernetesCore", "JSONDocument", x509, asn1, crypto, logging, nioLocks,
      ]),
    .target(
      name: "Scheduler",
      dependencies: [
        "KubernetesClient", "CEL", "KubernetesCore", "JSONDocument", heap, logging, nioLocks,
      ]),

    // The node.
    .target(
      name: "ContainerRuntime",
      dependencies: [
        "GRPCSupport", nio,
        protobuf,
        .product(name: "GRPCCore", package: "grpc-swift-2"),
        .product(name: "GRPCNIOTransportHTTP2", package: "grpc-swift-nio-transport"),
        .product(name: "GRPCProtobuf", package: "grpc-swift-protobuf"),
      ]),
    .target(name: "PodNetwork", dependencies: ["ChildProcesses", "JSONDocument", "KubernetesCore"]),
    .target(
      name: "ServiceProxy",
      dependencies: [
        "ConnectionLimits", "ChildProcesses", "PodNetwork", "KubernetesClient", "KubernetesCore",
        "JSONDocument", nio, nioPosix, nioHTTP1, logging,
      ]),
    .target(
      name: "ClusterDNS",
      dependencies: [
        "ConnectionLimits", "KubernetesClient", "KubernetesCore", "JSONDocument", nio, nioPosix,
        logging,
      ]),
    .target(
      name: "Kubelet",
      dependencies: [
        "KubernetesCore", "ConnectionLimits", "ChildProcesses", "MetricFamilies",
        "ContainerRuntime", "HTTPRelay", "PodNetwork", "ServiceProxy", "ClusterDNS",
        "KubernetesClient", "JSONDocument", nio, nioPosix, nioSSL, nioHTTP1, x509, crypto, logging,
        "TLSCredentials",
      ]),

    // The store on an injected clock, network and disk; what the tests and `tools/simulate` run.
    .target(
      name: "StoreSimulation",
      dependencies: ["SeededRuns", "Raft", "Keyspace", "EventLog", "EventStore"]),

    // Whole processes: a server, a cluster on this machine.
    .target(
      name: "ControlPlane",
      dependencies: [
        "BucketBackup", "LogHistory", "ProjectionHistory",
        "KubernetesCore", "HostEnrollment", "SecretEncryption", "ChildProcesses", "MetricFamilies",
        "EtcdStore", "EventStore", "APIServer", "ControllerManager", "Scheduler", "KubernetesClient",
        "ClusterConfiguration", "JSONDocument", "Keyspace", "KubernetesRules", "Raft",
        "TLSCredentials", logging,
      ]),
    .target(
      name: "LocalCluster",
      dependencies: [
        "ClusterDNS", "ConnectionLimits", "CPause", crypto, "ChildProcesses",
        "ClusterConfiguration", "HTTPRelay", "KubernetesClient", "KubernetesCore", "JSONDocument",
        "PodNetwork", nio, nioPosix, nioSSL, nioHTTP1, nioLocks, logging,
      ]),
    .target(
      name: "HostAgent",
      dependencies: [
        "ChildProcesses", "ClusterConfiguration", "HostEnrollment", "KubernetesCore",
        "KubernetesClient", "LocalCluster", "PodNetwork",
      ]),
    // What people look at a cluster with.
    .target(
      name: "LogTools",
      dependencies: [
        "LogHistory", "ProjectionHistory", "EventStore", "EventLog", "Keyspace", "KubernetesClient",
        "KubernetesRules", "KubernetesSchema", "KubernetesCore", "JSONDocument",
      ]),
    // `log revert` and `log serve`.
    .target(
      name: "LogRevert",
      dependencies: [
        "LogHistory", "Keyspace", "KubernetesClient", "KubernetesCore", "JSONDocument",
      ]),
    .target(
      name: "PastAPI",
      dependencies: [
        "LogHistory", "APIServer", "ClusterConfiguration", "SecretEncryption", "EventStore",
        "Keyspace", "KubernetesCore", "JSONDocument", logging,
      ]),
    .target(
      name: "ClusterTools",
      dependencies: [
        "SecretEncryption", "ChildProcesses", "ControlPlane", "ClusterConfiguration",
        "KubernetesClient", "KubernetesCore", "JSONDocument", "EventStore", "EventLog", "Keyspace",
        "EtcdStore", "Raft", "HostEnrollment", logging,
      ]),
    .target(
      name: "TimelineUI",
      dependencies: [
        "LogTools", "LogHistory", "ClusterTools", "ControlPlane", "ClusterConfiguration",
        "HTTPServing", "KubernetesClient", "KubernetesRules", "KubernetesSchema", "KubernetesCore",
        "Keyspace", "JSONDocument", nio, nioPosix, nioHTTP1,
      ]),
    // Benchmarks, fuzzers and the torture test.
    .target(
      name: "DevelopmentTools",
      dependencies: [
        "ChildProcesses", "ClusterConfiguration", "ClusterTools", "ControlPlane", "EventLog",
        "EventStore", "JSONDocument", "Keyspace", "KubernetesRules", "KubernetesSchema",
        "KubernetesCore", "KubernetesClient", "Linearizability", "Raft", "SeededRuns",
        "EtcdStore", "LocalEtcd", "ServiceProxy", nio, nioLocks, nioPosix, nioSSL, logging, protobuf,
      ]),
    .executableTarget(
      name: "taffrail",
      dependencies: [
        "KubernetesCore", "HostAgent", "HostEnrollment", "ConnectionLimits", "SecretEncryption",
        "DevelopmentTools", "ChildProcesses", "LogTools", "ClusterTools", "ControlPlane",
        "LocalCluster", "Kubelet", "EtcdStore", "EventStore", "EventLog", "StoreSimulation",
        "ClusterConfiguration", "KubernetesClient", "APIServer", "JSONDocument", "Keyspace", "Raft",
        logging,
        "LogRevert", "PastAPI", "BucketBackup", "S3Client",
        "TimelineUI",
        .product(name: "ArgumentParser", package: "swift-argument-parser"),
      ],
      linkerSettings: [staticRuntime]),

    .testTarget(name: "JSONDocumentTests", dependencies: ["JSONDocument"]),
    .testTarget(name: "ChildProcessesTests", dependencies: ["ChildProcesses"]),
    .testTarget(name: "RaftTests", dependencies: ["Raft"]),
    .testTarget(name: "KeyspaceTests", dependencies: ["Keyspace", "SeededRuns"]),
    .testTarget(name: "EventLogTests", dependencies: ["EventLog", "SeededRuns"]),
    .testTarget(name: "LinearizabilityTests", dependencies: ["Linearizability"]),
    .testTarget(name: "MetricFamiliesTests", dependencies: ["MetricFamilies"]),
    .testTarget(
      name: "EventStoreTests",
      dependencies: [
        "EventStore", "Keyspace", "EventLog", "Raft", "SeededRuns", "CSQLite", x509, crypto, nio,
        nioPosix, nioEmbedded, nioSSL, logging, nioLocks, asn1,
      ]),
    .testTarget(
      name: "EtcdStoreTests",
      dependencies: [
        "ClusterConfiguration", "EtcdStore", "EventStore", "Keyspace", "LocalEtcd", logging,
      ]),
    .testTarget(name: "TLSCredentialsTests", dependencies: ["TLSCredentials"]),
    .testTarget(
      name: "SecretEncryptionTests",
      dependencies: ["SecretEncryption", "EventStore", "Keyspace", crypto, logging]),
    .testTarget(
      name: "BucketBackupTests",
      dependencies: ["BucketBackup", "EventStore", "Keyspace", "S3Client", "SeededRuns"]),
    .testTarget(
      name: "HTTPRelayTests", dependencies: ["HTTPRelay", nio, nioHTTP1, nioPosix, nioSSL]),
    .testTarget(
      name: "KubernetesAPITests",
      dependencies: [
        "KubernetesRules", "CEL", "KubernetesSchema", "KubernetesCore", "JSONDocument",
        "SeededRuns", "ChildProcesses",
      ]),
    .testTarget(
      name: "ClusterConfigurationTests",
      dependencies: ["ClusterConfiguration", x509, asn1, crypto, cryptoExtras, yams]),
    .testTarget(
      name: "KubernetesClientTests",
      dependencies: [
        "KubernetesClient", "KubernetesCore", "JSONDocument", nio, nioPosix, nioSSL, nioHTTP1, x509,
        crypto, nioLocks, asn1,
      ]),
    .testTarget(
      name: "APIServerTests",
      dependencies: [
        "Admission", "APIRegistry", "HTTPServing", "APIServer", "ClusterConfiguration",
        "EventStore", "Keyspace", "KubernetesRules", "KubernetesSchema", "KubernetesCore",
        "JSONDocument", "KubernetesClient", "SeededRuns", "CZlib", "HTTPRelay", nio, nioPosix,
        nioEmbedded, nioSSL, nioHTTP1, nioHTTP2, nioHPACK, nioWebSocket, x509, asn1, crypto,
        cryptoExtras, logging,
      ]),
    .testTarget(
      name: "ControllerManagerTests",
      dependencies: [
        "ControllerManager", "Scheduler", "ControlPlane", "KubernetesClient", "KubernetesCore",
        "JSONDocument", "Keyspace", "SeededRuns", x509, crypto, logging, nioLocks,
      ]),
    .testTarget(
      name: "SchedulerTests",
      dependencies: [
        "Scheduler", "KubernetesClient", "KubernetesCore", "JSONDocument", "SeededRuns",
      ]),
    .testTarget(
      name: "ContainerRuntimeTests",
      dependencies: [
        "ChildProcesses", "ContainerRuntime", "LocalCluster", "PodNetwork", "KubernetesCore", nio,
        "GRPCSupport",
        .product(name: "GRPCProtobuf", package: "grpc-swift-protobuf"),
        .product(name: "GRPCCore", package: "grpc-swift-2"),
        .product(name: "GRPCNIOTransportHTTP2", package: "grpc-swift-nio-transport"),
      ]),
    .testTarget(
      name: "PodNetworkTests",
      dependencies: ["ChildProcesses", "PodNetwork", "JSONDocument", "KubernetesCore"]),
    .testTarget(
      name: "ServiceProxyTests",
      dependencies: [
        "ChildProcesses", "PodNetwork", "ServiceProxy", "KubernetesClient", "KubernetesCore",
        "JSONDocument", "SeededRuns", logging,
      ]),
    .testTarget(
      name: "ClusterDNSTests",
      dependencies: [
        "ClusterDNS", "KubernetesClient", "JSONDocument", "SeededRuns", nio, nioPosix,
      ]),
    .testTarget(
      name: "KubeletTests",
      dependencies: [
        "Kubelet", "ClusterConfiguration", "ContainerRuntime", "PodNetwork", "KubernetesClient",
        "ChildProcesses", "KubernetesSchema", "KubernetesCore", "JSONDocument", "ClusterDNS",
        nioHTTP1, x509, asn1, nio, nioPosix, nioSSL,
      ]),
    .testTarget(
      name: "ControlPlaneTests",
      dependencies: [
        "ControlPlane", "ClusterConfiguration", "APIServer", "KubernetesClient", "EventStore",
        "JSONDocument", "Raft",
      ]),
    .testTarget(
      name: "LocalClusterTests",
      dependencies: [
        "ChildProcesses", "JSONDocument", "LocalCluster", "ClusterConfiguration",
        "KubernetesClient", "KubernetesCore", nio, nioPosix, nioSSL, nioHTTP1, nioLocks,
      ]),
    .testTarget(
      name: "HostAgentTests", dependencies: ["HostAgent", "HostEnrollment", "ClusterConfiguration"]),
    .testTarget(
      name: "LogToolsTests",
      dependencies: [
        "LogTools", "LogHistory", "EventStore", "Keyspace", "KubernetesCore", "JSONDocument",
        logging,
      ]),
    .testTarget(
      name: "LogRevertTests",
      dependencies: ["LogRevert", "LogHistory", "KubernetesCore", "JSONDocument"]),
    .testTarget(
      name: "TimelineUITests",
      dependencies: ["TimelineUI", "LogHistory", "Keyspace", "JSONDocument"]),
    .testTarget(name: "DocumentationTests"),
    // These two run the built executable. A dependency on its target would give the test bundle
    // the executable's linker settings.
    .testTarget(
      name: "EndToEndTests", dependencies: ["ChildProcesses"],
      exclude: ["Clients", "Host", "Registry"]),
    .testTarget(
      name: "ServerProcessTests",
      dependencies: [
        "ConnectionLimits", "ChildProcesses", "JSONDocument", "KubernetesSchema", "LocalEtcd",
        "KubernetesCore", "BucketBackup", "ClusterConfiguration", "EventStore", "Keyspace",
        "S3Client", "SecretEncryption", "SeededRuns", logging,
        "KubernetesClient", nio, nioPosix, nioSSL, nioLocks,
      ], exclude: ["KubectlTour", "Releases", "TimelinePage"]),
    .testTarget(
      name: "ClusterToolsTests",
      dependencies: [
        "ClusterTools", "ClusterConfiguration", "EventStore", "Keyspace", "JSONDocument",
        "KubernetesClient", "SeededRuns", nio, logging,
      ]),
    .testTarget(
      name: "DevelopmentToolsTests",
      dependencies: ["DevelopmentTools", "JSONDocument", "SeededRuns", nio]),
    .testTarget(
      name: "StoreSimulationTests", dependencies: ["StoreSimulation", "Raft", "EventLog"]),
  ],
  swiftLanguageModes: [.v6]
)

// `tools/lib.sh` turns exclusivity checks off for dependencies; Taffrail's own modules keep them.
for target in package.targets where target.type == .regular || target.type == .executable {
  target.swiftSettings =
    (target.swiftSettings ?? []) + [.unsafeFlags(["-Xfrontend", "-enforce-exclusivity=checked"])]
}

// The tests import the same optimized modules that the executable links.
for target in package.targets where target.type == .regular {
  target.swiftSettings?.append(.unsafeFlags(["-enable-testing"], .when(configuration: .release)))
}

// Tests run what they test as it is shipped, but gain nothing from being optimized themselves.
for target in package.targets where target.type == .test {
  target.swiftSettings = (target.swiftSettings ?? []) + [.unsafeFlags(["-Onone"])]
}
