import JSONDocument
import KubernetesCore
import KubernetesSchema

extension Validation.Checker {
  mutating func job() {
    inheritedLabels()
    generatedLabels()
    jobSpec("spec", object["spec"])
    jobSelector()
    indexedPodNames()
  }

  private mutating func jobSelector() {
    let labels = value("spec.template.metadata.labels")
    let field = "spec.selector"
    guard let selector = value(field) else {
      add(.required(field))
      return add(.invalid("spec.template.metadata.labels", labels, Self.mismatch))
    }
    let before = errors.count
    self.selector(selector, field)
    // What is no selector selects nothing.
    guard errors.count == before else { return }
    let selected = LabelSelector(object: selector)
    if value("spec.manualSelector") != true,
      !selected.matches(JSONObject(ownLabels.map { ($0, .string($1)) }))
    {
      add(
        .invalid(
          field, HeldForm.of(selector, "meta.v1.LabelSelector"), "`selector` not auto-generated"))
    }
    if !selected.matches(labels?.objectValue) {
      add(.invalid("spec.template.metadata.labels", labels, Self.mismatch))
    }
  }

  /// By which a Job that does not bring its own selector finds its pods, each with and without the
  /// prefix that older servers did not give it.
  private var ownLabels: [(String, String)] {
    let uid = value("metadata.uid")?.stringValue ?? ""
    let name = value("metadata.name")?.stringValue ?? ""
    return ["batch.kubernetes.io/", ""].flatMap { prefix in
      [("\(prefix)controller-uid", uid), ("\(prefix)job-name", name)]
    }
  }

  /// A Job without labels has those that its template came with, and their faults.
  private mutating func inheritedLabels() {
    guard isCreate, (value("metadata.labels")?.objectValue ?? [:]).isEmpty else { return }
    let inherited = value("spec.template.metadata.labels")?.objectValue ?? [:]
    // Whoever has any has those as well by which the Job finds its pods.
    let own = Set(ownLabels.map(\.0))
    guard !inherited.keys.allSatisfy(own.contains) else { return }
    labels(.object(inherited), "metadata.labels")
  }

  private mutating func generatedLabels() {
    guard value("spec.manualSelector") != true, value("spec.selector") != nil else { return }
    required(value("metadata.uid"), "metadata.uid")
    let labels = value("spec.template.metadata.labels")
    for (key, text) in ownLabels {
      let field = "spec.template.metadata.labels[\(key)]"
      if labels?[key] == nil {
        add(.required(field, "must be '\(text)'"))
      } else if labels?[key]?.stringValue != text {
        add(.invalid(field, labels, "must be '\(text)'"))
      }
    }
  }

  mutating func cronJob() {
    if required(value("spec.schedule"), "spec.schedule") {
      schedule(value("spec.schedule")?.stringValue ?? "")
    }
    timeZone(value("spec.timeZone"))
    oneOf(
      value("spec.concurrencyPolicy"), "spec.concurrencyPolicy", ["Allow", "Forbid", "Replace"])
    notNegative(value("spec.startingDeadlineSeconds"), "spec.startingDeadlineSeconds")
    let template = value("spec.jobTemplate.spec")
    jobSpec("spec.jobTemplate.spec", template)
    if let selector = template?["selector"] {
      add(
        .invalid(
          "spec.jobTemplate.spec.selector", selector, "`selector` will be auto-generated"))
    }
    if template?["manualSelector"] == true {
      add(
        .notSupported(
          "spec.jobTemplate.spec.manualSelector", true, inOrder: ["nil", "false"]))
    }
    for key in ["successfulJobsHistoryLimit", "failedJobsHistoryLimit"] {
      notNegative(value("spec.\(key)"), "spec.\(key)")
    }
  }

  private mutating func schedule(_ text: String) {
    let field = "spec.schedule"
    let fields = text.split(whereSeparator: \.isWhitespace)
    if text.contains("TZ") {
      // Those that had one before the field for it may keep it.
      guard old?.at("spec", "schedule")?.stringValue?.contains("TZ") != true else { return }
      add(
        .invalid(
          field, .string(text), "cannot use TZ or CRON_TZ in schedule, use timeZone field instead"))
    } else if !text.hasPrefix("@"), fields.count != 5 {
      add(
        .invalid(
          field, .string(text),
          "expected exactly 5 fields, found \(fields.count): [\(fields.joined(separator: " "))]"))
    } else if let problem = CronSchedule.problem(text) {
      add(.invalid(field, .string(text), problem))
    }
  }

  /// A name of the time zone database; "Local" and "utc" in other spellings are none.
  private mutating func timeZone(_ value: JSONValue?) {
    guard let name = value?.stringValue else { return }
    let field = "spec.timeZone"
    if name.isEmpty {
      add(.invalid(field, value, "timeZone must be nil or non-empty string"))
    } else if name.lowercased() == "local" {
      add(
        .invalid(
          field, value,
          "timeZone must be an explicit time zone as defined in https://www.iana.org/time-zones"))
    } else if !TimeZoneNames.contains(name) {
      add(.invalid(field, value, "unknown time zone \(name)"))
    }
  }

  private mutating func jobSpec(_ field: String, _ spec: JSONValue?) {
    for key in [
      "parallelism", "completions", "activeDeadlineSeconds", "backoffLimit",
      "ttlSecondsAfterFinished", "backoffLimitPerIndex", "maxFailedIndexes",
    ] {
      notNegative(spec?[key], "\(field).\(key)")
    }
    if spec?["maxFailedIndexes"] != nil, spec?["backoffLimitPerIndex"] == nil {
      add(.required("\(field).backoffLimitPerIndex", "when maxFailedIndexes is specified"))
    }
    if let manager = spec?["managedBy"]?.stringValue {
      let place = "\(field).managedBy"
      if required(.string(manager), place) {
        domainPrefixedPath(manager, place)
      }
      if manager.utf8.count > 63 { add(.tooLong(place, maximumBytes: 63)) }
    }
    oneOf(
      spec?["completionMode"], "\(field).completionMode", inOrder: ["NonIndexed", "Indexed"])
    switch spec?["completionMode"] {
    case "Indexed": indexes(field, spec)
    case nil, "NonIndexed":
      for key in ["backoffLimitPerIndex", "maxFailedIndexes"] where spec?[key] != nil {
        add(.invalid("\(field).\(key)", spec?[key], "requires indexed completion mode"))
      }
    default: break
    }
    podFailurePolicy(spec, field)
    successPolicy(spec, field)
    let replacements =
      spec?["podFailurePolicy"] == nil ? ["Failed", "TerminatingOrFailed"] : ["Failed"]
    oneOf(spec?["podReplacementPolicy"], "\(field).podReplacementPolicy", replacements)
    podTemplate(at: "\(field).template", spec?["template"])
    let place = "\(field).template.spec.restartPolicy"
    switch spec?.at("template", "spec", "restartPolicy") {
    case nil, "Always"?:
      // Which is the default, so that nothing was given.
      add(.required(place, "valid values: \"OnFailure\", \"Never\""))
    case let policy?: oneOf(policy, place, inOrder: ["OnFailure", "Never"])
    }
  }

  /// The most pods that run at a time, and the most indexes that may fail. Of Jobs that are larger than
  /// that, fewer may fail, so that a status can list them.
  private static let (manyIndexes, fewIndexes): (Int64, Int64) = (100_000, 10_000)

  private mutating func indexes(_ field: String, _ spec: JSONValue?) {
    let completions = spec?["completions"]?.intValue
    let parallelism = spec?["parallelism"]?.intValue ?? 0
    let failures = spec?["maxFailedIndexes"]?.intValue
    if completions == nil {
      add(.required("\(field).completions", "when completion mode is Indexed"))
    }
    if parallelism > Self.manyIndexes {
      add(
        .invalid(
          "\(field).parallelism", .int(parallelism),
          "must be less than or equal to \(Self.manyIndexes) when completion mode is Indexed"))
    }
    let place = "\(field).maxFailedIndexes"
    if let failures, let completions, failures > completions {
      add(.invalid(place, .int(failures), "must be less than or equal to completions"))
    }
    if let failures, failures > Self.manyIndexes {
      add(.invalid(place, .int(failures), "must be less than or equal to \(Self.manyIndexes)"))
    }
    guard let completions, completions > Self.manyIndexes, spec?["backoffLimitPerIndex"] != nil
    else { return }
    if failures == nil {
      add(.required(place, "must be specified when completions is above \(Self.manyIndexes)"))
    }
    for (key, number) in [("parallelism", parallelism), ("maxFailedIndexes", failures ?? 0)]
    where number > Self.fewIndexes {
      add(
        .invalid(
          "\(field).\(key)", .int(number),
          "must be less than or equal to \(Self.fewIndexes) when completions are above "
            + "\(Self.manyIndexes) and used with backoff limit per index"))
    }
  }

  mutating func jobUpdate(_ old: JSONValue) {
    for (key, type) in [
      ("selector", "meta.v1.LabelSelector"), ("completionMode", ""),
      ("podFailurePolicy", "batch.v1.PodFailurePolicy"), ("backoffLimitPerIndex", ""),
      ("managedBy", ""), ("successPolicy", "batch.v1.SuccessPolicy"),
    ] {
      immutable("spec.\(key)", old.at("spec", key), as: type)
    }
    let completions = value("spec.completions")
    if value("spec.completionMode") != "Indexed" {
      immutable("spec.completions", old.at("spec", "completions"))
    } else if completions != nil, completions != old.at("spec", "completions"),
      completions != value("spec.parallelism")
    {
      add(
        .invalid(
          "spec.completions", completions, "can only be modified in tandem with spec.parallelism"))
    }
    guard Self.isResting(old) else {
      return immutable(
        "spec.template", old.at("spec", "template"), as: "core.v1.PodTemplateSpec")
    }
    // It may still be told where its pods go, and what they get (KEP-2926, KEP-5440).
    let field = "spec.template.spec"
    let before = old.at("spec", "template", "spec")
    let changed = Self.withoutChanges(
      to: ["tolerations", "schedulingGates"], ofContainers: "resources", mayMove: true,
      in: value(field), from: before)
    if changed != before ?? .null {
      add(.invalid(field, HeldForm.of(value(field), "core.v1.PodSpec"), "field is immutable"))
    }
  }

  /// Whether a Job is suspended and has no pods.
  private static func isResting(_ job: JSONValue) -> Bool {
    let status = job["status"]
    let isSuspended = (status?["conditions"]?.arrayValue ?? []).contains {
      $0["type"] == "Suspended" && $0["status"] == "True"
    }
    return job.at("spec", "suspend") == true && (status?["startTime"] == nil || isSuspended)
      && status?["active"]?.intValue ?? 0 == 0
  }
}
