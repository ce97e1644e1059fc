import CSeccomp
import ChildProcesses
import Foundation
import Synchronization

/// Delays `fsync` and `fdatasync` of the processes that it starts, by seccomp user notification.
///
/// Unlike `LD_PRELOAD`, this also reaches Go programs such as etcd. It needs root.
final class SlowDisks: Sendable {
  struct Failure: Error, CustomStringConvertible { var description: String }

  private let syncTimes: Mutex<[Int: Duration]> = Mutex([:])
  private let delayed: Atomic<Int> = Atomic(0)

  var delayedSyncs: Int { delayed.load(ordering: .relaxed) }

  /// Applies to the syncs that begin from now on.
  func impose(_ condition: SlowCondition) { syncTimes.withLock { $0 = condition.syncTimes } }

  func start(_ command: [String], _ options: ChildProcess.Options, on server: Int) throws
    -> ChildProcess
  {
    let result = Mutex<Result<(Int32, ChildProcess), any Error>>(.failure(CancellationError()))
    let done = DispatchSemaphore(value: 0)
    // A thread keeps its filter, so this one only starts the process, which inherits it.
    Thread.detachNewThread {
      let started = Result {
        let listener = try Self.filterSyncs()
        do {
          return (listener, try ChildProcess.start(command, options))
        } catch {
          close(listener)
          throw error
        }
      }
      result.withLock { $0 = started }
      done.signal()
    }
    done.wait()
    let (listener, process) = try result.withLock { $0 }.get()
    Thread.detachNewThread { self.serve(listener, server: server) }
    return process
  }

  /// Holds each sync for the server's sync time, until the process has been reaped.
  private func serve(_ listener: Int32, server: Int) {
    defer { close(listener) }
    // At most one for each thread of the process.
    var held: [(id: UInt64, until: ContinuousClock.Instant)] = []
    while true {
      var entry = pollfd(fd: listener, events: Int16(POLLIN), revents: 0)
      poll(&entry, 1, held.map(\.until).min().map { ($0 - .now).pollTimeout } ?? -1)
      // The functions for `connect` receive and continue any system call.
      var call = taffrail_connect_call()
      if entry.revents & Int16(POLLIN) != 0 {
        guard taffrail_receive_connect(listener, &call) == 0 else { continue }
        let time = syncTimes.withLock { $0[server] }
        if time != nil { delayed.add(1, ordering: .relaxed) }
        held.append((call.id, .now + (time ?? .zero)))
      } else if entry.revents != 0 {
        return
      }
      let now = ContinuousClock.now
      for call in held where call.until <= now { taffrail_continue_connect(listener, call.id) }
      held.removeAll { $0.until <= now }
    }
  }

  /// Filters the calling thread and its future children, and returns the listener.
  private static func filterSyncs() throws -> Int32 {
    let (load, jumpIfEqual) = (UInt16(BPF_LD | BPF_W | BPF_ABS), UInt16(BPF_JMP | BPF_JEQ | BPF_K))
    var instructions = [
      // The number of the system call is at offset 0 of `seccomp_data`.
      sock_filter(code: load, jt: 0, jf: 0, k: 0),
      sock_filter(code: jumpIfEqual, jt: 2, jf: 0, k: UInt32(SYS_fsync)),
      sock_filter(code: jumpIfEqual, jt: 1, jf: 0, k: UInt32(SYS_fdatasync)),
      sock_filter(code: UInt16(BPF_RET | BPF_K), jt: 0, jf: 0, k: SECCOMP_RET_ALLOW),
      sock_filter(code: UInt16(BPF_RET | BPF_K), jt: 0, jf: 0, k: SECCOMP_RET_USER_NOTIF),
    ]
    // Swift imports no variadic function. Linux passes such integer arguments like fixed ones.
    typealias SystemCall = @convention(c) (Int, Int, Int, UnsafeRawPointer) -> Int
    guard let symbol = dlsym(nil, "syscall") else {
      throw Failure(description: "the C library has no syscall(2); use glibc")
    }
    // NEW_LISTENER, and WAIT_KILLABLE_RECV so that a signal does not restart the delay.
    let flags = 1 << 3 | 1 << 5
    let listener = instructions.withUnsafeMutableBufferPointer {
      var program = sock_fprog(len: UInt16($0.count), filter: $0.baseAddress)
      return unsafeBitCast(symbol, to: SystemCall.self)(
        Int(SYS_seccomp), Int(SECCOMP_SET_MODE_FILTER), flags, &program)
    }
    guard listener >= 0 else {
      throw Failure(
        description: "cannot filter syncs: \(String(cString: strerror(errno))); "
          + "run as root on Linux 5.19 or later")
    }
    return Int32(listener)
  }
}
