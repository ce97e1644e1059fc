import Admission

extension APIServerConfiguration {
  /// The names of the admission plugins that this server runs, in order.
  public static var admissionPluginNames: [String] { AdmissionPlugins.names }

  /// Returns the sorted names that are admission plugins of neither Taffrail nor kube-apiserver.
  public static func unknownAdmissionPlugins(among names: Set<String>) -> [String] {
    names.subtracting(AdmissionPlugins.names).subtracting(AdmissionPlugins.upstreamOnlyNames)
      .sorted()
  }

  /// Builds the chain of the enabled plugins.
  func admissionChain(nodeClaims: NodeClaimCheck?) -> AdmissionChain {
    let tolerations = DefaultTolerations(
      notReadySeconds: defaultNotReadyTolerationSeconds,
      unreachableSeconds: defaultUnreachableTolerationSeconds)
    return AdmissionChain(
      additionalAdmissionPlugins
        + AdmissionPlugins.ordered(
          tolerations: tolerations, podSecurity: podSecurity, nodeClaims: nodeClaims),
      disabled: disabledAdmissionPlugins)
  }
}
