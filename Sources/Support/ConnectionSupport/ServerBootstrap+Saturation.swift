import Glibc
import NIOCore
import NIOPosix

extension ServerBootstrap {
  /// Logs when accept(2) fails for lack of descriptors or memory, and pauses accepting. The pending
  /// connection keeps the socket readable, so the event loop would otherwise spin.
  public func reportingSaturation(to log: SaturationLog) -> ServerBootstrap {
    serverChannelInitializer { channel in
      channel.eventLoop.makeCompletedFuture {
        try channel.pipeline.syncOperations.addHandler(
          AcceptBackoffHandler(backoffProvider: { error in
            guard [EMFILE, ENFILE, ENOBUFS, ENOMEM].contains(error.errnoCode) else { return nil }
            log.acceptFailed(error)
            return .milliseconds(100)
          }))
      }
    }
  }
}
