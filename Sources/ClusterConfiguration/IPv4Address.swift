import KubernetesCore

public typealias IPv4Address = IPAddress
public typealias IPv4Range = IPRange
