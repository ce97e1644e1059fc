import UserText

/// The cluster on which a printed command acts.
public struct CommandTarget: Sendable, Hashable {
  /// For a reader whose kubeconfig is unknown. The command fails until its context is filled in.
  public static let unknown: CommandTarget = CommandTarget(kubeconfig: nil, context: "CONTEXT")

  private let kubeconfig: String?
  private let context: String?

  /// - Parameters:
  ///   - kubeconfig: An absolute path; nil for the files that kubectl reads by default.
  ///   - context: Nil if the file has only one.
  public init(kubeconfig: String?, context: String?) {
    (self.kubeconfig, self.context) = (kubeconfig, context)
  }

  /// The flags of kubectl and Taffrail, each after a space.
  public var flags: String { flags(contextFlag: "--context") }
  var helmFlags: String { flags(contextFlag: "--kube-context") }

  /// The sentence that must accompany a command; nil if it can run as it is.
  public var instruction: String? {
    self == .unknown ? "Replace CONTEXT with your kubeconfig's context for this cluster." : nil
  }

  private func flags(contextFlag: String) -> String {
    [("--kubeconfig", kubeconfig), (contextFlag, context)].compactMap { flag, value in
      value.map { " \(flag)\($0.hasPrefix("-") ? "=" : " ")\(ShellWord.quoted($0))" }
    }.joined()
  }
}
