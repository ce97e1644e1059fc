import Foundation
import Synchronization

/// Routes IPv4 packets between the servers' TUN devices, with the delays of a `PacketSchedule`.
///
/// TCP's handshakes, acknowledgements and resets are delayed too, as on a real link. A TCP relay
/// would acknowledge them at once. The last byte of a packet's destination is the server's ID.
final class SlowLinks: Sendable {
  struct Failure: Error, CustomStringConvertible { var description: String }

  private let devices: [Int: Int32]
  private let schedule: Mutex<PacketSchedule> = Mutex(PacketSchedule())
  private let isStopped: Atomic<Bool> = Atomic(false)

  /// Creates a TUN device for each server in this network namespace, and routes until `stop`.
  init(deviceNames: [Int: String]) throws {
    devices = try deviceNames.mapValues(Self.createDevice)
    Thread.detachNewThread { self.route() }
  }

  var delayedPackets: Int { schedule.withLock { $0.delayedCount } }

  func impose(_ condition: SlowCondition) { schedule.withLock { $0.condition = condition } }

  /// Ends the routing, which removes the devices.
  func stop() { isStopped.store(true, ordering: .relaxed) }

  private static func createDevice(_ name: String) throws -> Int32 {
    // `struct ifreq` has a name of 16 bytes, and then the flags: IFF_TUN and IFF_NO_PI.
    var request = [UInt8](repeating: 0, count: 40)
    request.withUnsafeMutableBytes {
      $0.copyBytes(from: name.utf8.prefix(15))
      $0.storeBytes(of: 0x1001, toByteOffset: 16, as: UInt16.self)
    }
    let setInterface: UInt = 0x4004_54ca
    let descriptor = open("/dev/net/tun", O_RDWR | O_NONBLOCK | O_CLOEXEC)
    guard descriptor >= 0, ioctl(descriptor, setInterface, &request) == 0 else {
      let reason = String(cString: strerror(errno))
      close(descriptor)
      throw Failure(description: "cannot create a TUN device: \(reason); run `modprobe tun`")
    }
    return descriptor
  }

  private func route() {
    defer { for descriptor in devices.values { close(descriptor) } }
    let start = ContinuousClock.now
    let sources = Array(devices)
    var entries = sources.map { pollfd(fd: $0.value, events: Int16(POLLIN), revents: 0) }
    var buffer = [UInt8](repeating: 0, count: 2_048)
    while !isStopped.load(ordering: .relaxed) {
      let wait = schedule.withLock { $0.nextArrival }.map { $0 - (.now - start) } ?? .seconds(1)
      poll(&entries, nfds_t(entries.count), wait.pollTimeout)
      let arrived = schedule.withLock { schedule in
        let now = ContinuousClock.now - start
        for (source, entry) in zip(sources, entries) where entry.revents != 0 {
          let count = read(entry.fd, &buffer, buffer.count)
          guard count >= 20, buffer[0] >> 4 == 4 else { continue }
          schedule.send(Array(buffer[..<count]), from: source.key, to: Int(buffer[19]), at: now)
        }
        return schedule.takeArrived(at: now)
      }
      for packet in arrived {
        guard let device = devices[packet.destination] else { continue }
        _ = write(device, packet.bytes, packet.bytes.count)
      }
    }
  }
}

extension Duration {
  /// Milliseconds for poll(2), rounded up, and 0 for a time that has passed.
  var pollTimeout: Int32 { Int32(clamping: max(0, Int((self / .milliseconds(1)).rounded(.up)))) }
}
