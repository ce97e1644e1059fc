/// The annotation in which a kubelet lists the ports that Taffrail is configured to use on its
/// host, such as `TCP/10250,TCP/6443`. No load balancer gets them, even while nothing listens.
///
/// A kubelet that writes it also follows `PortClaims`.
package enum SystemPorts {
  package static let annotation: String = "taffrail.dev/system-ports"
}
