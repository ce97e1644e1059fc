import MetricFamilies
import Testing

@testable import KubernetesClient

@Suite struct WorkQueueMetricsTests {
  @Test func measuresWaitingAndWork() {
    var queue = WorkQueueState<String>()
    func lines(at seconds: Int64) -> [Substring] {
      MetricFamily.text(
        WorkQueueStatistics.families(of: ["q": queue.statistics], now: seconds * 1_000_000_000)
      ).split(separator: "\n")
    }
    for key in ["a", "b", "a"] { queue.add(key, cause: 1) }
    queue.time = 2_000_000_000
    _ = queue.take()
    queue.time = 3_000_000_000
    _ = queue.take()
    queue.add("a", cause: 2)
    queue.addAfterFailure("b", cause: 1, now: queue.time)
    for line in [
      #"workqueue_adds_total{name="q"} 3"#, #"workqueue_depth{name="q"} 1"#,
      #"workqueue_retries_total{name="q"} 1"#,
      #"workqueue_queue_duration_seconds_sum{name="q"} 5"#,
      #"workqueue_queue_duration_seconds_bucket{name="q",le="9.999999999999999e-06"} 0"#,
      #"workqueue_queue_duration_seconds_bucket{name="q",le="10"} 2"#,
      #"workqueue_unfinished_work_seconds{name="q"} 15"#,
      #"workqueue_longest_running_processor_seconds{name="q"} 8"#,
    ] {
      #expect(lines(at: 10).contains(line[...]))
    }
    queue.time = 10_000_000_000
    for key in ["a", "b"] { queue.done(key) }
    _ = queue.take()
    for line in [
      #"workqueue_depth{name="q"} 0"#, #"workqueue_work_duration_seconds_sum{name="q"} 15"#,
      #"workqueue_queue_duration_seconds_sum{name="q"} 12"#,
      #"workqueue_unfinished_work_seconds{name="q"} 1"#,
    ] {
      #expect(lines(at: 11).contains(line[...]))
    }
  }

  @Test func reportsQueuesWhileTheirControllersRun() async {
    let metrics = WorkQueueMetrics(names: ["controller": "upstream"])
    let queues = [WorkQueue<Int>(), WorkQueue<Int>()]
    let (reconciles, reconciled) = AsyncStream.makeStream(of: Int.self)
    await metrics.collecting {
      await withDiscardingTaskGroup { group in
        for queue in queues {
          queue.add(1, cause: 0)
          let controller = Controller(name: "controller", queue: queue) { key in
            reconciled.yield(key)
            return nil
          }
          group.addTask { await controller.run() }
        }
        for await _ in reconciles.prefix(2) {}
        #expect(
          MetricFamily.text(metrics.families).contains(
            "workqueue_adds_total{name=\"upstream\"} 2\n"))
        for queue in queues { queue.shutDown() }
      }
    }
    #expect(MetricFamily.text(metrics.families).isEmpty)
  }
}
