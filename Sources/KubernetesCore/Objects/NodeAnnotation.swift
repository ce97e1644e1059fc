/// The annotations by which nodes' agents and controllers agree.
package enum NodeAnnotation {
  /// `true` on a node whose agent serves the cluster's DNS.
  package static let servesDNS = "taffrail.dev/dns"
}
