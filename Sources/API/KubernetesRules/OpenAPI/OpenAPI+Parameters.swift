import JSONDocument

extension OpenAPI.Paths {
  private typealias Parameter = (name: String, type: String, description: String)

  private static let dryRun: Parameter = (
    "dryRun", "string", "`All` validates the request without persisting the result."
  )

  private static let ofLists: [Parameter] = [
    ("allowWatchBookmarks", "boolean", "Allows BOOKMARK events, which report the watch's current resourceVersion."),
    ("continue", "string", "Continue token from the previous page."),
    ("fieldSelector", "string", "Selects objects by their fields."),
    ("labelSelector", "string", "Selects objects by their labels."),
    ("limit", "integer", "Maximum number of objects per page."),
    ("resourceVersion", "string", "The resourceVersion to read at or to watch from."),
    ("resourceVersionMatch", "string", "How resourceVersion is matched: Exact or NotOlderThan."),
    ("sendInitialEvents", "boolean", "Starts the watch with events for the existing objects."),
    ("timeoutSeconds", "integer", "Duration of the watch, in seconds."),
    ("watch", "boolean", "Streams changes as watch events."),
  ]

  private static let ofWrites: [Parameter] = [
    dryRun, ("fieldManager", "string", "Name of the field manager that makes the change."),
    (
      "fieldValidation", "string",
      "Handling of unknown and duplicate fields: Ignore, Warn or Strict."
    ),
  ]

  private static let ofDeletions: [Parameter] = [
    dryRun, ("gracePeriodSeconds", "integer", "Grace period before the object is deleted, in seconds."),
    ("orphanDependents", "boolean", "Deprecated; use propagationPolicy."),
    (
      "propagationPolicy", "string",
      "Garbage collection policy for dependents: Orphan, Background or Foreground."
    ),
  ]

  /// By subresource: what goes to whoever is behind it.
  private static let ofStreams: [String: [Parameter]] = [
    "attach": streams, "portforward": [("ports", "integer", "Ports to forward.")],
    "exec": [("command", "string", "Command to run; repeat the parameter for each argument.")] + streams,
    "proxy": [("path", "string", "URL path to proxy.")],
    "log": [
      container, ("follow", "boolean", "Streams new log lines as they are written."),
      ("limitBytes", "integer", "Maximum number of bytes to return."),
      ("previous", "boolean", "Returns the log of the previous container instance."),
      ("sinceSeconds", "integer", "Returns only lines newer than this many seconds."),
      ("tailLines", "integer", "Number of lines to return from the end of the log."),
      ("timestamps", "boolean", "Prefixes each line with its timestamp."),
    ],
  ]

  private static let container: Parameter = (
    "container", "string", "Container name; required if the pod has several containers."
  )

  private static let streams: [Parameter] = [
    container, ("stderr", "boolean", "Streams stderr."),
    ("stdin", "boolean", "Streams stdin."),
    ("stdout", "boolean", "Streams stdout."),
    ("tty", "boolean", "Allocates a TTY."),
  ]

  /// Those of an operation, by name.
  ///
  /// - Parameter isCustom: upstream describes custom resources in its own way.
  func parameters(of action: String, isCustom: Bool) -> [JSONValue] {
    let parameters: [Parameter]
    switch action {
    case "get" where isCustom: parameters = Self.ofLists.filter { $0.name == "resourceVersion" }
    case "deletecollection" where isCustom: parameters = Self.ofLists
    case "list": parameters = Self.ofLists
    case "post", "put": parameters = Self.ofWrites
    case "patch":
      parameters = Self.ofWrites + [("force", "boolean", "Takes ownership of conflicting fields in server-side apply.")]
    case "delete": parameters = Self.ofDeletions
    case "deletecollection":
      let selecting = Self.ofLists.filter { $0.name != "watch" && $0.name != "allowWatchBookmarks" }
      parameters = (selecting + Self.ofDeletions).sorted { $0.name < $1.name }
    default: parameters = []
    }
    return parameters.map { parameter($0, in: "query") }
  }

  /// Those that all operations of a path share.
  func parameters(of target: Target) -> [JSONValue] {
    let kind = target.resource.kind
    var parameters: [JSONValue] = []
    if target.hasName {
      parameters.append(parameter(("name", "string", "Name of the \(kind)."), in: "path"))
    }
    if target.isNamespaced {
      parameters.append(
        parameter(("namespace", "string", "Namespace of the \(kind)."), in: "path"))
    }
    if target.hasRest {
      parameters.append(parameter(("path", "string", "Remainder of the URL path."), in: "path"))
    }
    let streamed = target.subresource.flatMap { Self.ofStreams[$0.name] } ?? []
    parameters += streamed.map { parameter($0, in: "query") }
    if !target.isConnect {
      parameters.append(
        parameter(("pretty", "string", "Pretty-prints the response."), in: "query"))
    }
    return parameters
  }

  private func parameter(_ content: Parameter, in place: String) -> JSONValue {
    var parameter: JSONObject = [
      "name": .string(content.name), "in": .string(place),
      "description": .string(content.description),
    ]
    if place == "path" { parameter["required"] = true }
    if dialect == .v3 {
      parameter["schema"] = ["type": .string(content.type), "uniqueItems": true]
    } else {
      parameter["type"] = .string(content.type)
      parameter["uniqueItems"] = true
    }
    return .object(parameter)
  }
}
