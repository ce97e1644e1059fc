@_exported import KubernetesCore
