/// Measures volumes that are file systems of their own. Each has its own task, so a server or
/// driver that hangs withholds only its own statistics.
actor FileSystemSurvey {
  private struct Key: Hashable {
    var pod: String
    var volume: String
  }

  private struct Entry {
    var usage: FilesystemUsage?
    var started: ContinuousClock.Instant?
    var isInFlight: Bool = false
  }

  private static let interval: Duration = .seconds(60)

  private var entries: [Key: Entry] = [:]

  /// Returns the last results by pod UID, and starts the measurements that are due.
  func usage(of pods: [MeasuredPod]) -> [String: [DiskSurvey.Volume]] {
    var current: [Key: Entry] = [:]
    var result: [String: [DiskSurvey.Volume]] = [:]
    for pod in pods {
      for volume in pod.volumes {
        guard let measure = volume.measure else { continue }
        let key = Key(pod: pod.pod.metadata.uid, volume: volume.name)
        var entry = entries[key] ?? Entry()
        let age = entry.started.map { ContinuousClock.now - $0 } ?? Self.interval
        if age >= Self.interval {
          if entry.isInFlight {
            entry.usage = nil
          } else {
            (entry.started, entry.isInFlight) = (.now, true)
            Task { finish(key, await measure(key.pod)) }
          }
        }
        current[key] = entry
        guard let usage = entry.usage else { continue }
        result[key.pod, default: []].append(
          DiskSurvey.Volume(name: key.volume, claim: volume.claim, usage: usage, isFileSystem: true)
        )
      }
    }
    entries = current
    return result
  }

  private func finish(_ key: Key, _ usage: FilesystemUsage?) {
    entries[key]?.usage = usage
    entries[key]?.isInFlight = false
  }
}
