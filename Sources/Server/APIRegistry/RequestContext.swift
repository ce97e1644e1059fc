import Keyspace

/// What a call says about its maker and about how it is to be done.
public struct RequestContext: Sendable {
  /// What happens to fields that the catalogue does not know.
  public enum FieldValidationMode: String, Sendable {
    case strict = "Strict"
    case warn = "Warn"
    case ignore = "Ignore"
  }

  public var user: UserInfo
  /// The authenticated user that acts as `user`; empty where nobody does.
  public var impersonator: String
  /// The client's User-Agent.
  public var agent: String
  /// The User-Agent with the client's session, which the log stores in place of `agent`.
  package var agentWithSession: String?
  /// The revision that this call reacts to; 0 where it begins a chain.
  public var cause: Revision
  /// The timer or runtime event that this call reacts to, in words; empty if there is none.
  public var reason: String = ""
  /// The term of leadership that every transaction of this call is conditional on.
  public var fence: LeaderFence?
  public var dryRun: Bool
  public var fieldValidation: FieldValidationMode
  /// Whether the caller has said so.
  public var isFieldValidationAsked = false
  /// Whether unknown fields are stored, whatever `fieldValidation` says.
  package var keepsUnknownFields: Bool = false
  public var fieldManager: String
  /// Whether this write is part of what was admitted as a whole, such as an eviction: nobody is asked again,
  /// and nobody owns what it sets.
  package var isPartOfAdmitted = false
  /// The subresource through which this call deletes an object, such as `eviction`.
  package var deletionSubresource: String?
  /// What the text of a patch says twice.
  public var patchProblems = TextProblems()
  /// Filled while the call runs; an HTTP answer carries them as Warning headers.
  public var warnings: WarningCollector
  /// Nil unless the call has an audit event.
  package var audit: AuditAnnotations?

  public init(
    user: UserInfo, impersonator: String = "", agent: String = "", cause: Revision = 0,
    dryRun: Bool = false, fieldValidation: FieldValidationMode = .ignore,
    fieldManager: String = ""
  ) {
    self.user = user
    self.impersonator = impersonator
    self.agent = agent
    self.cause = cause
    self.dryRun = dryRun
    self.fieldValidation = fieldValidation
    self.fieldManager = fieldManager
    warnings = WarningCollector()
  }

  /// The context of the server's own writes.
  package static let system: RequestContext = RequestContext(
    user: UserInfo(name: "system:apiserver", groups: ["system:masters"]), agent: "kube-apiserver")

  func provenance(verb: String, subresource: String) -> Provenance {
    Provenance(
      user: user.name, impersonator: impersonator, agent: agentWithSession ?? agent, verb: verb,
      subresource: verb == "delete" ? deletionSubresource ?? subresource : subresource,
      cause: cause, reason: reason)
  }
}
