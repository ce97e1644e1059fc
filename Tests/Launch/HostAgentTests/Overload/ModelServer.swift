import ClusterConfiguration
import HostEnrollment
import NIOCore

@testable import HTTPServing

/// A server of limited capacity, with the handshake queue and the heartbeat schedule of a real one.
final class ModelServer {
  enum Outcome { case served, closed, timedOut }

  /// CPU time in microseconds. The costs at rest are about those of a real server.
  enum Cost {
    static let handshake: Int = 2_000
    static let request: Int = 500
    static let heartbeat: Int = 100
    /// The share of each server in a node's Lease renewals and bookmarks, per second.
    static let node: Int = 97
    /// Raft, elections and timers, per second.
    static let server: Int = 20_000
  }

  /// A request, which ends once.
  final class Call: Equatable {
    fileprivate let cost: Int
    fileprivate var completion: ((Outcome) -> Void)?
    fileprivate var isWaiting: Bool = false

    fileprivate init(cost: Int, completion: @escaping (Outcome) -> Void) {
      (self.cost, self.completion) = (cost, completion)
    }

    static func == (left: Call, right: Call) -> Bool { left === right }

    fileprivate func end(_ outcome: Outcome) { completion.take()?(outcome) }
  }

  let address: HostPort
  var isPaused: Bool = false
  private(set) var isDown: Bool = false
  /// Changes whenever the server loses its connections.
  private(set) var incarnation: Int = 0
  private(set) var handshakes: Int = 0

  private let clock: ModelClock
  /// Microseconds of CPU per second.
  private let capacity: Int
  private let stride: Int
  private var credit: Int = 0
  private var waiting: HandshakeQueue<Call> = ModelServer.queue
  private var requests: ArraySlice<Call> = []
  private var schedule: HeartbeatSchedule = HeartbeatSchedule()
  /// Each gets true for a heartbeat, and false when its connection is lost.
  private var watches: [Int: (Bool) -> Void] = [:]
  /// When the established connections were last all served.
  private var lastPass: Int64 = 0

  private static var queue: HandshakeQueue<Call> {
    HandshakeQueue(capacity: HTTPLimits().maximumWaitingHandshakes)
  }

  /// - Parameter headroom: Its capacity, as a multiple of its load as one of three at rest.
  init(number: Int, clock: ModelClock, headroom: Double, hosts: Int) {
    address = HostPort(host: "192.0.2.\(number)", port: 6443)
    self.clock = clock
    stride = HeartbeatSchedule.stride(hosts: hosts)
    let heartbeats = hosts * 1_000 / (3 * stride * HeartbeatSchedule.roundMilliseconds)
    capacity = Int(headroom * Double(Cost.server + hosts * Cost.node + heartbeats * Cost.heartbeat))
  }

  var heartbeatInterval: Int { stride * HeartbeatSchedule.roundMilliseconds }

  /// The time for which established connections have been waiting.
  var lag: Int64 { clock.now - lastPass }

  /// Queues a request. One whose client has given up after its handshake still costs as much.
  func call(cost: Int, connects: Bool, timeout: Int64, _ completion: @escaping (Outcome) -> Void) {
    let call = Call(cost: cost, completion: completion)
    guard !isDown else { return clock.after(0) { call.end(.closed) } }
    clock.after(timeout) { call.end(.timedOut) }
    guard connects else { return requests.append(call) }
    call.isWaiting = true
    if let shed = waiting.add(call, now: instant) { clock.after(0) { self.shed(shed) } }
    clock.after(HTTPLimits().handshakeSeconds * 1_000) { self.shed(call) }
  }

  /// Returns the function that ends the watch.
  func watch(host: String, _ receive: @escaping (Bool) -> Void) -> () -> Void {
    let (id, incarnation) = (schedule.add(host: host).id, incarnation)
    watches[id] = receive
    return { [self] in
      guard incarnation == self.incarnation else { return }
      schedule.remove(id, host: host)
      watches[id] = nil
    }
  }

  func setDown(_ isDown: Bool) {
    self.isDown = isDown
    guard isDown else { return }
    incarnation += 1
    var calls = Array(exchange(&requests, with: []))
    while let call = waiting.next(now: instant) { calls.append(call) }
    let lost = exchange(&watches, with: [:]).sorted { $0.key < $1.key }
    schedule = HeartbeatSchedule()
    for call in calls { call.end(.closed) }
    for (_, receive) in lost { receive(false) }
  }

  /// Releases the requests and watches, which refer to this server.
  func stop() { (requests, waiting, watches) = ([], Self.queue, [:]) }

  /// Works for one step of the clock.
  ///
  /// - Parameter nodes: The number of kubelets that are connected to any server.
  func run(nodes: Int) {
    guard !isPaused, !isDown else { return }
    let steps = Int(1_000 / ModelClock.step)
    credit = min(credit, 0) + (capacity - Cost.server - nodes * Cost.node) / steps
    if clock.now.isMultiple(of: Int64(HeartbeatSchedule.roundMilliseconds)) { sendHeartbeats() }
    while credit > 0 {
      for _ in 0..<requests.count where credit > 0 {
        let call = requests.removeFirst()
        credit -= call.cost
        call.end(.served)
      }
      guard credit > 0 else { return }
      lastPass = clock.now
      if requests.isEmpty, waiting.isEmpty { return }
      startHandshakes()
    }
  }

  private var instant: NIODeadline { .uptimeNanoseconds(UInt64(clock.now) * 1_000_000) }

  private func shed(_ call: Call) {
    guard exchange(&call.isWaiting, with: false) else { return }
    // A paused server closes nothing, so its client waits.
    if !isPaused { call.end(.closed) } else { call.isWaiting = true }
  }

  private func startHandshakes() {
    var started = 0
    while started < HandshakeGate.handshakesPerPass, let call = waiting.next(now: instant) {
      guard exchange(&call.isWaiting, with: false), call.completion != nil else { continue }
      started += 1
      credit -= Cost.handshake
      requests.append(call)
    }
    handshakes += started
  }

  private func sendHeartbeats() {
    let round = Int(clock.now) / HeartbeatSchedule.roundMilliseconds
    for id in schedule.takeDue(round: round, stride: stride).sorted() {
      let incarnation = incarnation
      requests.append(
        Call(cost: Cost.heartbeat) { [self] _ in
          if incarnation == self.incarnation { watches[id]?(true) }
        })
    }
  }
}
