import JSONDocument

/// Where names are looked up: the cluster's Service and EndpointSlice objects.
public protocol ServiceDirectory: Sendable {
  func service(namespace: String, name: String) -> JSONValue?
  func hasServices(namespace: String) -> Bool
  /// Services by one of their cluster IPs.
  func services(clusterIP: String) -> [JSONValue]
  /// The slices of one service.
  func endpointSlices(namespace: String, service: String) -> [JSONValue]
  /// Slices with an endpoint of that address.
  func endpointSlices(address: String) -> [JSONValue]
}
