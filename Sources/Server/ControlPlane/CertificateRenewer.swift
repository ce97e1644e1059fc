import ChildProcesses
import ClusterConfiguration
import ClusterMessages
import ConnectionSupport
import Foundation
import KubernetesCore
import Logging
import MetricFamilies
import Synchronization

/// Renews the certificates of a running server and reports their expiry.
///
/// Every server runs one. The PKI directory's lock admits one at a time, and the processes that use
/// the files reload them by themselves.
final class CertificateRenewer: Sendable {
  private struct Failures {
    var count: Int = 0
    /// The errors of the latest pass; empty if it succeeded.
    var latest: [String] = []
  }

  /// How often the wall clock is compared with the time of the last pass.
  private static let tick: Duration = .seconds(1)
  /// The number of consecutive ticks with the lock held elsewhere that counts as a failure.
  private static let maximumLockedTicks: Int = 30

  private let expiries: Reloading<[CertificateSet.Expiry]>
  private let failures: Mutex<Failures> = Mutex(Failures())
  private let lifetimeSeconds: Int
  private let logger: Logger

  /// - Parameter certificates: The certificates whose expiry is reported.
  init(reporting certificates: CertificateSet, logger: Logger) {
    expiries = Reloading(initial: [], paths: certificates.certificatePaths) { _ in
      certificates.expiries()
    }
    lifetimeSeconds = certificates.lifetimeSeconds
    self.logger = logger
  }

  /// Renews `certificates` until the task is cancelled.
  func run(_ certificates: CertificateSet) async {
    var lastCheck = Date()
    var lockedTicks = 0
    while await Tick.next(Self.tick) {
      let now = Date()
      guard
        RenewalPolicy.isCheckDue(
          lastCheck: lastCheck, lifetimeSeconds: certificates.lifetimeSeconds, now: now)
      else { continue }
      if let renewal = await OwnThread.value({ certificates.renew(now: now) }) {
        if !renewal.renewed.isEmpty {
          logger.notice(
            "renewed certificates", metadata: ["names": "\(renewal.renewed.joined(separator: ","))"]
          )
        }
        record(renewal.errors)
      } else {
        lockedTicks += 1
        guard lockedTicks >= Self.maximumLockedTicks else { continue }
        record(["\(certificates.lockPath): is held by another process; resume or stop it"])
      }
      (lastCheck, lockedTicks) = (now, 0)
    }
  }

  private func record(_ errors: [String]) {
    failures.withLock { failures in
      failures.latest = errors
      if !errors.isEmpty { failures.count += 1 }
    }
    for error in errors { logger.error("certificate renewal failed and will be retried: \(error)") }
  }

  var metrics: [MetricFamily] {
    var expiry = MetricFamily(
      "taffrail_certificate_expiration_timestamp_seconds", .gauge,
      "Expiry of each certificate in the PKI directory, in seconds since 1970.")
    for certificate in expiries.current {
      expiry.add(
        certificate.notAfter.timeIntervalSince1970,
        ["name": certificate.name, "type": certificate.isAuthority ? "ca" : "leaf"])
    }
    return [
      expiry,
      MetricFamily(
        "taffrail_certificate_lifetime_seconds", .gauge,
        "Configured lifetime of leaf certificates.", value: lifetimeSeconds),
      MetricFamily(
        "taffrail_certificate_renewal_failures_total", .counter,
        "Certificate renewal passes that failed.", value: failures.withLock { $0.count }),
    ]
  }

  /// Adds `certificates` and `certificateErrors` to a `/taffrail/status` response.
  func adding(to status: ServerStatus) -> ServerStatus {
    var status = status
    status.certificates = expiries.current.map(\.status)
    status.certificateErrors = failures.withLock { $0.latest }
    return status
  }
}
