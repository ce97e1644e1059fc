import NIOCore
import NIOPosix

/// The thread of the etcd connections, as an executor for the tasks that use them.
///
/// A gRPC call switches between its task and its channel several times. On one thread these
/// switches need no wakeup.
final class EtcdLoop: TaskExecutor {
  static let shared: EtcdLoop = EtcdLoop()

  let loop: any EventLoop
  private let group: MultiThreadedEventLoopGroup = MultiThreadedEventLoopGroup(numberOfThreads: 1)

  private init() { loop = group.next() }

  func enqueue(_ job: consuming ExecutorJob) {
    let job = UnownedJob(job)
    let executor = asUnownedTaskExecutor()
    loop.execute { job.runSynchronously(on: executor) }
  }
}
