import APIServer
import ClusterMessages
import Foundation
import JSONDocument
import KubernetesCore
import Logging

extension DrillRequest {
  static func route(serverID: Int, isEnabled: Bool, logger: Logger) -> NonResourceRoute {
    NonResourceRoute(.post, path) { request in
      guard isEnabled else {
        throw APIStatus(code: 403, reason: "Forbidden", message: disabledMessage)
      }
      guard let body = try? JSONValue(parsing: request.body),
        body["server"]?.intValue == Int64(serverID),
        let fault = body["fault"]?.stringValue.flatMap(Fault.init(rawValue:))
      else {
        throw APIStatus(
          code: 400, reason: "BadRequest",
          message: #"the body must have "server": \#(serverID) and "fault": "kill" or "pause""#)
      }
      logger.warning(
        "failover drill", metadata: ["fault": "\(fault)", "user": "\(request.user.name)"])
      let drill = DrillRequest(
        server: serverID, fault: fault,
        pauseMilliseconds: Int(body["pauseMilliseconds"]?.intValue ?? 0))
      try inject(fault, pauseMilliseconds: drill.pauseMilliseconds)
      return NonResourceResponse(status: 202, json: drill.json)
    }
  }

  /// Kernel timers send the signals: they are punctual under load, and fire in a stopped process.
  private static func inject(_ fault: Fault, pauseMilliseconds: Int) throws {
    var timers: [timer_t?] = []
    let end = delayMilliseconds + pauseMilliseconds
    defer {
      let armed = timers.map { UInt(bitPattern: $0) }
      Task {
        try? await Task.sleep(for: .milliseconds(end + 1_000))
        for timer in armed { timer_delete(timer_t(bitPattern: timer)) }
      }
    }
    // SIGCONT is armed first, so that a failure cannot leave the process stopped.
    if fault == .pause { timers.append(try schedule(SIGCONT, afterMilliseconds: end)) }
    timers.append(
      try schedule(fault == .kill ? SIGKILL : SIGSTOP, afterMilliseconds: delayMilliseconds))
  }

  private static func schedule(_ signal: Int32, afterMilliseconds delay: Int) throws -> timer_t? {
    var event = sigevent()
    event.sigev_notify = Int32(SIGEV_SIGNAL)
    event.sigev_signo = signal
    var time = itimerspec()
    time.it_value = timespec(tv_sec: delay / 1_000, tv_nsec: delay % 1_000 * 1_000_000)
    var timer: timer_t?
    guard timer_create(CLOCK_MONOTONIC, &event, &timer) == 0,
      timer_settime(timer, 0, &time, nil) == 0
    else {
      throw APIStatus(
        code: 500, reason: "InternalError",
        message: "cannot set a timer: \(String(cString: strerror(errno)))")
    }
    return timer
  }
}
