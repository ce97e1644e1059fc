import EventLog
import Foundation
import Keyspace

/// Writing to a disk that may be full.
extension LogWriter {
  /// A segment of fewer bytes is not ended early.
  private static let worthwhileBytes = 64 << 10

  /// In pieces that are small beside a segment, so that none is much longer than it should be: a full disk
  /// gives space back a segment at a time. False where the log is lost.
  func writeInPieces(_ records: [LogRecord]) -> Bool {
    let bound = spaceGuard.pieceBytes
    var (start, bytes) = (0, 0)
    for position in records.indices {
      let size = records[position].payload.count
      if bytes > 0, bytes + size > bound {
        guard write(Array(records[start..<position])) else { return false }
        (start, bytes) = (position, 0)
      }
      bytes += size
    }
    return write(start == 0 ? records : Array(records[start...]))
  }

  private func write(_ records: [LogRecord]) -> Bool {
    let bytes = records.reduce(0) { $0 + $1.payload.count }
    var isFull = false
    while true {
      do throws(LogError) {
        guard spaceGuard.admits(bytes, databaseLags: databaseLags()) else {
          throw LogError.noSpace("the remaining space is reserved for the projection")
        }
        let begun = monotonicNanoseconds()
        try log?.append(records, vote: vote)
        let appended = monotonicNanoseconds()
        try log?.sync()
        statistics.appended(
          entries: records.count, nanoseconds: appended - begun,
          syncNanoseconds: monotonicNanoseconds() - appended)
        updateStatistics()
        return true
      } catch {
        guard case .noSpace = error else {
          logger.critical("the log cannot be written", metadata: ["error": "\(error)"])
          report(.failed("the log cannot be written: \(error)"))
          return false
        }
        if !isFull {
          isFull = true
          spaceGuard.ranFull()
          report(.diskIsFull(true))
          logger.error(
            "the disk is full; rejecting writes until space is freed",
            metadata: ["folder": "\(spaceGuard.path)", "error": "\(error)"])
        }
        makeRoom()
        if bytes <= SpaceGuard.smallBytes, spaceGuard.giveReserve() { continue }
        if isStopping.withLockedValue({ $0 }) { return false }
        Thread.sleep(forTimeInterval: 0.2)
      }
    }
  }

  func checkSpace() {
    guard let look = spaceGuard.look(databaseLags: databaseLags()) else { return }
    if look.isShort { makeRoom() }
    guard look.hasChanged else { return }
    if look.isFull {
      logger.error(
        "the disk is almost full; rejecting writes until space is freed",
        metadata: ["folder": "\(spaceGuard.path)", "reason": "\(look.reason)"])
    } else {
      logger.notice("disk space is available again")
    }
    report(.diskIsFull(look.isFull))
  }

  /// On a full disk the log keeps only what the database lacks: followers that lag get the state.
  func makeRoom() {
    do throws(LogError) {
      do { try shorten() } catch .noSpace where spaceGuard.giveReserve() { try shorten() }
    } catch .noSpace {
      // Said already; it is tried again with the next look.
    } catch {
      logger.warning("cannot shrink the log", metadata: ["error": "\(error)"])
    }
    updateStatistics()
  }

  private func shorten() throws(LogError) {
    if log?.newestSegmentBytes ?? 0 >= Self.worthwhileBytes { try log?.endSegment() }
    try log?.removeSegments(before: statistics.durable + 1)
  }
}
