@_exported import CEL
@_exported import KubernetesCore
@_exported import KubernetesRules
@_exported import KubernetesSchema
