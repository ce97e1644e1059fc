extension Finding.Kind {
  /// The meaning and properties of a type of finding.
  package struct Definition: Sendable {
    package var scope: Scope
    /// The severities that a finding can have, the most severe first.
    package var severities: [Finding.Severity]
    /// Markdown.
    package var meaning: String
    package var remedy: String
    package var traits: Set<Trait>
    /// The other names under which a command prints it.
    package var aliases: [String] = []
  }

  /// The least input that shows a finding.
  package enum Scope: Sendable {
    case state, change
  }

  package enum Trait: Sendable {
    /// Repeats a failure that a status reports, and so names no cause.
    case symptom
    /// If found only by comparing two states, is a mere risk as long as the pods are Ready.
    case refutedByReadiness
    /// Keeps a workload from doing its work, although its pods may be Ready.
    case impairsRunningPods
    /// Quotes the status of its subject, so its first write is a report and no cause.
    case repeatsStatus
    /// Follows from a clock, so the write at which it appears is no cause and its undo no remedy.
    case causedByTime
    /// Reports a loss that no revert takes back.
    case destroysData
    /// Cuts off clients.
    case outage
    /// May end by itself once the workloads have new, ready pods.
    case endsWithRollout
    /// Is expected while the pods of a Service start.
    case expectedDuringStartup
    /// Says that a workload gets no pod now.
    case observedPodFailure
    /// Says that a workload would get no pod later.
    case predictedPodFailure
    /// Keeps a client waiting for its change to complete.
    case blocksCompletion
    /// As `blocksCompletion`, with the severity `harm` only.
    case blocksCompletionIfHarm
    /// The cluster's controllers may get further than a fork's did.
    case stallsFork
    /// Another section of a revert's plan states it per object.
    case restatedByRevert
    /// From an import's own checks, replaces each `importEffect` of the same object.
    case importCause
    /// Says less than an `importCause` about the same object.
    case importEffect
  }

  /// Reads any name that a command prints, in any case.
  package init?(spelling: String) {
    let wanted = spelling.lowercased()
    let match = Self.allCases.first { kind in
      ([kind.rawValue] + kind.definition.aliases).contains {
        $0.lowercased() == wanted
      }
    }
    guard let match else { return nil }
    self = match
  }

  /// The user's next step, in full sentences.
  package var remedy: String { definition.remedy }
  package var isRefutedByReadiness: Bool { has(.refutedByReadiness) }

  package func has(_ trait: Trait) -> Bool { definition.traits.contains(trait) }
}
