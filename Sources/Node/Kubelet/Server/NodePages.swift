import ClusterDNS
import JSONDocument
import MetricFamilies
import PodNetwork

/// Writes the pages about the node.
struct NodePages: Sendable {
  var configuration: KubeletConfiguration
  var facts: MachineFacts
  var cgroups: NodeCgroups
  var sampler: UsageSampler
  /// Those that are bound to the node.
  var pods: @Sendable () -> [JSONValue]
  var probes: @Sendable () async -> [ProbeCount]

  func text(_ page: NodePage) async throws -> String {
    switch page {
    case .summary(let isShort):
      return try await sampler.report(withRates: true).summary(isShort: isShort).text
    case .resourceMetrics: return try await sampler.report(withRates: false).resourceMetrics
    case .containerMetrics:
      let classes = Dictionary(
        pods().map(PodSpecification.init).map { ($0.view.metadata.uid, QOSClass($0)) },
        uniquingKeysWith: { first, _ in first })
      return try await sampler.report(withRates: false)
        .containerMetrics(facts, driver: cgroups.driver) {
          cgroups.cgroup(ofPod: $0, classes[$0] ?? .burstable).directory
        }
    case .probeMetrics: return ProbeCount.metrics(await probes())
    case .agentMetrics:
      let report = try await sampler.report(withRates: false)
      return AgentMetrics(
        report: report, process: ProcessUsage.read().families, desiredPods: pods().count
      ).text
    case .configuration:
      var settings = configuration.upstream
      settings["cgroupDriver"] = .string(cgroups.driver.rawValue)
      return (["kubeletconfig": settings] as JSONValue).text
    case .pods: return Self.list(pods()).text
    case .runningPods: return Self.list(try await running()).text
    }
  }

  private static func list(_ pods: [JSONValue]) -> JSONValue {
    ["kind": "PodList", "apiVersion": "v1", "metadata": [:], "items": .array(pods)]
  }

  /// What the runtime holds, also of pods that the API does not know.
  private func running() async throws -> [JSONValue] {
    try await sampler.report(withRates: false).pods.compactMap { containers in
      guard let first = containers.first else { return nil }
      return [
        "metadata": [
          "name": .string(first.podName), "namespace": .string(first.podNamespace),
          "uid": .string(first.podUID),
        ],
        "spec": [
          "containers": .array(
            containers.map {
              ["name": .string($0.name), "image": .string($0.image), "resources": [:]]
            })
        ], "status": [:],
      ]
    }
  }
}

extension KubeletConfiguration {
  /// The same as upstream's kubelet would say it, for tools that read it there: what there is no choice
  /// of is told, too.
  var upstream: JSONValue {
    [
      "enableServer": true, "podLogsDir": .string(logs.pods),
      "address": .string(address), "port": JSONValue(port),
      "tlsCertFile": .string(servingCertificate), "tlsPrivateKeyFile": .string(servingKey),
      "authentication": [
        "x509": ["clientCAFile": .string(clientAuthority)],
        "webhook": ["enabled": true, "cacheTTL": "2m0s"], "anonymous": ["enabled": false],
      ],
      "authorization": [
        "mode": "Webhook",
        "webhook": ["cacheAuthorizedTTL": "5m0s", "cacheUnauthorizedTTL": "30s"],
      ],
      "enableDebuggingHandlers": true, "clusterDomain": .string(clusterDomain),
      "clusterDNS": clusterDNS.isEmpty ? [] : [.string(clusterDNS)],
      "nodeStatusReportFrequency": .string("\(NodeReporter.statusSeconds / 60)m0s"),
      "nodeLeaseDurationSeconds": .int(NodeLease.durationSeconds),
      "imageMinimumGCAge": .string("\(ImageCollection.minimumAgeSeconds / 60)m0s"),
      "imageGCHighThresholdPercent": .int(ImageCollection.highPercent),
      "imageGCLowThresholdPercent": .int(ImageCollection.lowPercent),
      "volumeStatsAggPeriod": "1m0s", "cgroupRoot": .string(cgroupRoot), "cgroupsPerQOS": true,
      "evictionHard": Self.object(evictionThresholds.upstream),
      "systemReserved": Self.object(systemReserved.amounts.mapValues(\.description)),
      "kubeReserved": Self.object(kubeReserved.amounts.mapValues(\.description)),
      "cpuManagerPolicy": "none", "memoryManagerPolicy": "None",
      "topologyManagerPolicy": "none", "maxPods": JSONValue(maximumPods), "podPidsLimit": -1,
      "podCIDR": .string(podRange), "resolvConf": .string(resolverPath),
      "cpuCFSQuota": true, "cpuCFSQuotaPeriod": "100ms",
      "nodeStatusMaxImages": JSONValue(NodeImages.maximumImages), "serializeImagePulls": false,
      "maxParallelImagePulls": JSONValue(ImagePuller.maximumPulls), "failSwapOn": false,
      "configMapAndSecretChangeDetectionStrategy": "Cache", "enableSystemLogHandler": true,
      "enableSystemLogQuery": false, "registerNode": true,
      "containerRuntimeEndpoint": .string(runtimeEndpoint),
      "containerLogMaxSize": .string("\(ContainerLog.maximumBytes >> 20)Mi"),
      "containerLogMaxFiles": JSONValue(ContainerLog.maximumFiles),
      "containerLogMonitorInterval": .string("\(PodManager.logSeconds)s"),
    ]
  }

  private static func object(_ values: [String: String]) -> JSONValue {
    .object(JSONObject(values.sorted { $0.key < $1.key }.map { ($0.key, .string($0.value)) }))
  }
}
