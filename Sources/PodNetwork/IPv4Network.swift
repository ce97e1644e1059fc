import KubernetesCore

public typealias IPv4Network = IPRange
