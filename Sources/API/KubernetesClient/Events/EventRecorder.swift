import JSONDocument
import KubernetesCore
import Logging
import NIOConcurrencyHelpers

/// Writes core/v1 Events, off the reconcilers' way: recording never waits, and past
/// `maximumPending` events the newest are dropped.
public final class EventRecorder: Sendable {
  private struct Pending {
    var event: RecordedEvent
    var time: WallClock
    var cause: WriteCause
    /// Keeps the scope busy until the event is written or dropped.
    var work: ReconcileScope.Work?
  }

  private struct State {
    var pending: [Pending] = []
    var waiter: CheckedContinuation<Void, Never>?
    var aggregator = EventAggregator()
    var series = EventSeries()
    var dropped = 0
  }

  /// How events are written and repetitions told: as client-go's two recorders do it.
  public enum Style: Sendable {
    /// With a source and a count.
    case counted
    /// As events.k8s.io has them: with an action, and a series of what repeats.
    case series
  }

  public static let maximumPending = 1_000

  private let client: any KubernetesClient
  private let component: String
  private let host: String
  private let style: Style
  private let logger: Logger
  private let scope: ReconcileScope? = ReconcileScope.current
  private let state = NIOLockedValueBox(State())

  /// `component`: the source of the events, e.g. `deployment-controller`; `host`: its node.
  /// For a `series` it is the process that reports.
  public init(
    client: any KubernetesClient, component: String, host: String = "", style: Style = .counted
  ) {
    self.client = client
    self.component = component
    self.host = host
    self.style = style
    logger = Logger(label: "taffrail.events.\(component)")
  }

  public func record(
    about: ObjectReference, _ kind: RecordedEvent.Kind = .normal, reason: String, message: String,
    action: String = "", related: ObjectReference? = nil
  ) {
    if let scope, WriteContext.cause <= scope.baseRevision { return }
    var event = RecordedEvent(about: about, kind: kind, reason: reason, message: message)
    (event.action, event.related) = (action, related)
    let pending = Pending(
      event: event, time: .now, cause: WriteContext.current, work: scope?.beginWork())
    let waiter: CheckedContinuation<Void, Never>? = state.withLockedValue { state in
      guard state.pending.count < Self.maximumPending else {
        state.dropped += 1
        return nil
      }
      state.pending.append(pending)
      defer { state.waiter = nil }
      return state.waiter
    }
    waiter?.resume()
  }

  /// Drops the events that were recorded more than `seconds` ago, e.g. on standby.
  public func discard(olderThanSeconds seconds: Int64) {
    let oldest = WallClock.now.seconds - seconds
    state.withLockedValue { state in
      state.pending.removeAll { $0.time.seconds < oldest }
      state.dropped = 0
    }
  }

  /// Writes what is recorded until the task is cancelled. Once at a time.
  public func run() async {
    while !Task.isCancelled {
      let (batch, dropped) = state.withLockedValue { state in
        defer {
          state.pending = []
          state.dropped = 0
        }
        return (state.pending, state.dropped)
      }
      if dropped > 0 { logger.warning("\(dropped) events were dropped") }
      if batch.isEmpty {
        await waitForEvents()
        continue
      }
      for pending in batch where !Task.isCancelled {
        await WriteContext.with(pending.cause) { await write(pending) }
        pending.work?.end()
      }
    }
  }

  private func waitForEvents() async {
    await withTaskCancellationHandler {
      await withCheckedContinuation { continuation in
        let mustWait = state.withLockedValue { state in
          guard state.pending.isEmpty, !Task.isCancelled else { return false }
          state.waiter = continuation
          return true
        }
        if !mustWait { continuation.resume() }
      }
    } onCancel: {
      let waiter = state.withLockedValue { state in
        defer { state.waiter = nil }
        return state.waiter
      }
      waiter?.resume()
    }
  }

  private func write(_ pending: Pending) async {
    let time = pending.time
    let nanoseconds = UInt64(max(0, time.seconds &* 1_000_000_000 &+ time.nanoseconds))
    let next = state.withLockedValue { state in
      style == .counted
        ? state.aggregator.next(pending.event, nanoseconds: nanoseconds)
        : state.series.next(pending.event, nanoseconds: nanoseconds)
    }
    guard var write = next else { return }
    // The bound of validation upstream.
    if write.message.utf8.count > 1024 { write.message = String(write.message.prefix(1000)) }
    let about = pending.event.about
    let namespace = about.namespace.isEmpty ? "default" : about.namespace
    do {
      if write.count == 1 {
        _ = try await client.create(
          .events, namespace: namespace, object: object(of: pending, write, namespace: namespace))
      } else {
        _ = try await client.patch(
          .events, namespace: namespace, name: write.name, patch: change(write, time),
          type: .merge, subresource: nil)
      }
    } catch {
      let failed = write
      state.withLockedValue { state in
        state.aggregator.forget(failed)
        state.series.forget(failed)
      }
      if Task.isCancelled { return }
      if write.count > 1, (error as? APIStatus)?.code == 404 {
        // The one written before has expired.
        await self.write(pending)
      } else {
        logger.debug("\(pending.event.reason) of \(about.name): \(error)")
      }
    }
  }

  /// What a repetition changes.
  private func change(_ write: EventWrite, _ time: WallClock) -> JSONValue {
    guard style == .counted else {
      return [
        "series": ["count": .int(write.count), "lastObservedTime": .string(time.microTime)]
      ]
    }
    var change: JSONValue = ["count": .int(write.count), "lastTimestamp": .string(time.time)]
    if write.isCombined { change["message"] = .string(write.message) }
    return change
  }

  private func object(of pending: Pending, _ write: EventWrite, namespace: String) -> JSONValue {
    let (event, time) = (pending.event, pending.time)
    var object: JSONValue = [
      "apiVersion": "v1", "kind": "Event",
      "metadata": ["name": .string(write.name), "namespace": .string(namespace)],
      "involvedObject": event.about.object, "reason": .string(event.reason),
      "message": .string(write.message), "type": .string(event.kind.rawValue),
    ]
    if style == .series {
      object["eventTime"] = .string(time.microTime)
      object["action"] = .string(event.action)
      object["related"] = event.related?.object
    } else {
      object["source"] = ["component": .string(component)]
      if !host.isEmpty { object.set(.string(host), at: "source", "host") }
      for key in ["firstTimestamp", "lastTimestamp"] { object[key] = .string(time.time) }
      object["count"] = 1
      // As upstream: who draws events together reports none.
      if write.isCombined { return object }
    }
    object["reportingComponent"] = .string(component)
    object["reportingInstance"] = .string(host)
    return object
  }
}
