import EventStore
import MetricFamilies

/// What a server shows at `/metrics` besides its API's figures.
public enum ServerMetrics {
  public static func families(of replica: Replica) async -> [MetricFamily] {
    ProcessUsage.read().families + (await replica.metrics())
  }
}
