import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory
import Testing

@testable import CauseSearch

struct AnswerTests {
  private static let readsSettings: JSONObject = [
    "envFrom": [["configMapRef": ["name": "settings"]]]
  ]

  private static func variable(_ name: String, _ value: String) -> JSONObject {
    ["env": [["name": .string(name), "value": .string(value)]]]
  }

  /// Requires the verdict, and that only `change` is offered for undoing.
  @discardableResult
  private func expect(
    _ story: Story, _ verdict: Answer.Verdict, _ change: Revision? = nil, log: String? = nil,
    sourceLocation: SourceLocation = #_sourceLocation
  ) async throws -> Answer {
    let diagnosis = try await story.why(log: log)
    let text = diagnosis.answer.text + diagnosis.text
    let offers = text.split(separator: "\n").filter { $0.contains("taffrail revert") }
      .compactMap { Revision($0.split(separator: " ").last ?? "") }
    #expect(
      diagnosis.answer.verdict == verdict && offers == [change].compactMap(\.self)
        && story.queries < 100,
      "\(story.queries) queries, expected \(change ?? 0):\n\(text)", sourceLocation: sourceLocation)
    return diagnosis.answer
  }

  /// Starts `db`, and `web`, which names it. Returns the pod of `web`.
  private func shop(_ story: Story) async throws -> String {
    try await story.set("configmaps", ["pool": "5"])
    try await story.release("db", Self.readsSettings)
    try await story.start("db")
    try await story.expose("db")
    try await story.release("web", Self.variable("DB_URL", "http://db:80"))
    try await story.start("web")
    try await story.release("web", ["image": "web:2"])
    return try await story.start("web")
  }

  @Test func anOldSettingIsTheCauseAndTheRestartItsTriggerWhateverElseIsWritten() async throws {
    var queries: Set<Int> = []
    for noise in [0, 1_000] {
      try await Story.run { story in
        try await story.set("configmaps", ["pool": "5"])
        try await story.release("web", Self.readsSettings)
        try await story.start("web")
        let guilty = try await story.set("configmaps", ["pool": "auto"])
        try await expect(story, .healthy)
        for index in 0..<noise { try await story.write("configmaps/a/c\(index)", [:], by: "bot") }
        story.wait(40_000)
        let restart = try await story.release("web")
        let pod = try await story.start("web", .starting)
        try await expect(story, .starting)
        try await story.report(pod, .crash())
        let answer = try await expect(story, .likely, guilty)
        #expect(answer.trigger?.event.revision == restart && answer.field == "data.pool 5→auto")
        queries.insert(story.queries)
      }
    }
    #expect(queries.count == 1)
  }

  @Test func aChainOfCausesMayEndAtAWriteThatCompactionHasKept() async throws {
    try await Story.run { story in
      try await story.release("web")
      let pod = try await story.start("web")
      try await story.expose("web")
      let old = try await story.write("configmaps/b/plan", [:])
      try await story.compact(to: story.write("configmaps/b/meanwhile", [:]))
      let deletion = try await story.write(
        pod, nil, by: "system:kube-controller-manager", cause: old)
      try await story.publish("web", isReady: false, cause: deletion)
      let answer = try await story.why(of: "services").answer
      #expect(answer.failure?.contains("no ready endpoints") == true, "\(answer.text)")
      #expect(answer.change?.event.revision != old, "\(answer.text)")
      #expect(answer.limits.contains("The history begins at revision \(old + 1)."))
    }
  }

  @Test func aSettingThatWasPutBackIsNoDifference() async throws {
    try await Story.run { story in
      try await story.set("configmaps", ["pool": "5"])
      try await story.release("web", Self.readsSettings)
      try await story.start("web")
      for value: JSONValue in ["auto", "5"] { try await story.set("configmaps", ["pool": value]) }
      try await story.release("web")
      try await story.start("web", .crash())
      try await expect(story, .unexplained)
    }
  }

  @Test func theFirstBadReleaseStaysTheCauseThroughRepairsAndALongCrashLoop() async throws {
    try await Story.run { story in
      _ = try await shop(story)
      let guilty = try await story.release("web", ["args": ["--fast"]])
      try await story.start("web", .crash())
      try await story.release("web", ["image": "web:3"])
      try await story.start("web", .crash())
      try await story.release("web", ["args": ["--faster"]])
      let pod = try await story.start("web", .crash())
      for restarts in 1...60 {
        try await story.report(pod, .ready, restarts: restarts)
        try await story.report(pod, .crash(), restarts: restarts)
      }
      try await expect(story, .likely, guilty)
    }
  }

  @Test func theLogDecidesBetweenTwoDifferencesAndStaysText() async throws {
    try await Story.run { story in
      try await story.set("configmaps", ["POOL_MODE": "a"])
      try await story.release("web", Self.readsSettings)
      try await story.start("web")
      let setting = try await story.set("configmaps", ["POOL_MODE": "b"])
      let release = try await story.release("web", Self.variable("REGION", "c"))
      try await story.start("web", .crash())
      try await expect(story, .likely, release, log: "unknown region")
      let answer = try await expect(story, .likely, setting, log: "bad pool-mode\u{1b}[2J")
      #expect(answer.text.contains(#"  | bad pool-mode\u001b[2J"#))
    }
  }

  @Test func theOrderOfVariablesIsADifference() async throws {
    try await Story.run { story in
      let variables: [JSONValue] = [["name": "A", "value": "1"], ["name": "B", "value": "$(A)"]]
      try await story.release("web", ["env": .array(variables)])
      try await story.start("web")
      let guilty = try await story.release("web", ["env": .array(variables.reversed())])
      try await story.start("web", .crash())
      try await expect(story, .likely, guilty)
    }
  }

  @Test func aSecretIsNamedByItsKeyAlone() async throws {
    try await Story.run { story in
      try await story.set("secrets", ["one": "b2xk"])
      try await story.release("web", ["envFrom": [["secretRef": ["name": "settings"]]]])
      try await story.start("web")
      let guilty = try await story.set("secrets", ["one": "bmV3"])
      try await story.start("web", .crash())
      let answer = try await expect(story, .likely, guilty)
      #expect(answer.field == "data.one")
      #expect(!["b2xk", "bmV3"].contains(where: (answer.text + answer.json.text).contains))
    }
  }

  @Test func aMountedKeyReachesARunningPodAndAVariableDoesNot() async throws {
    let mounts: JSONObject = ["volumeMounts": [["name": "files", "mountPath": "/etc/app"]]]
    for isMounted in [true, false] {
      try await Story.run { story in
        try await story.set("configmaps", ["mode": "a"])
        try await story.release("web", isMounted ? mounts : Self.readsSettings)
        let pod = try await story.start("web")
        let edit = try await story.set("configmaps", ["mode": "b"])
        try await story.report(pod, .unready)
        try await expect(story, isMounted ? .likely : .unexplained, isMounted ? edit : nil)
      }
    }
  }

  @Test func aReleaseThatRanWellIsClearedUnlessItsLimitIsHit() async throws {
    for isKilled in [true, false] {
      try await Story.run { story in
        _ = try await shop(story)
        let limit = try await story.release("web", ["resources": ["limits": ["memory": "16Mi"]]])
        try await story.report(story.start("web"), .crash(reason: isKilled ? "OOMKilled" : "Error"))
        let answer = try await expect(
          story, isKilled ? .likely : .unexplained, isKilled ? limit : nil)
        #expect(answer.text.contains("Cleared: \(limit) ") != isKilled)
      }
    }
  }

  @Test func aDefaultIsTracedToItsLimitRange() async throws {
    try await Story.run { story in
      _ = try await shop(story)
      let limits: JSONValue = ["memory": "16Mi"]
      let guilty = try await story.write(
        "limitranges/a/small", ["spec": ["limits": [["type": "Container", "default": limits]]]])
      try await story.release("web")
      try await story.start("web", .crash(reason: "OOMKilled")) {
        $0.spec.containers[0].resources = .init(["limits": limits])
      }
      try await expect(story, .likely, guilty)
    }
  }

  @Test func aProofPrecedesEveryGuess() async throws {
    try await Story.run { story in
      let pod = try await shop(story)
      let guilty = try await story.expose("db", selecting: "database")
      try await story.release("web", ["image": "web:3"])
      try await story.start("web", .crash())
      try await story.report(pod, .unready)
      #expect(try await expect(story, .proven, guilty).field == "spec.selector.app")
    }
  }

  @Test(arguments: ["annotations", "labels"])
  func aHarmlessEditThatTheControllerSawWithTheGuiltyOneIsNotBlamed(field: String) async throws {
    try await Story.run { story in
      _ = try await shop(story)
      var service: JSONValue = ["spec": ["selector": ["app": "database"], "ports": [["port": 80]]]]
      let guilty = try await story.write("services/a/db", service)
      service.set("1", at: "metadata", field, "note")
      let harmless = try await story.write("services/a/db", service, by: "bob")
      try await story.publish("db", isReady: false, cause: harmless)
      let answer = try await story.why("db", of: "services").answer
      #expect(answer.change?.event.revision == guilty && answer.verdict == .likely)
    }
  }

  @Test func aDependencyThatWasAlreadyBrokenDoesNotExplainANewFailure() async throws {
    try await Story.run { story in
      _ = try await shop(story)
      let selector = try await story.expose("db", selecting: "database")
      try await story.start("web")
      try await expect(story, .proven, selector)
      let guilty = try await story.release("web", ["image": "web:3"])
      try await story.start("web", .crash())
      try await expect(story, .likely, guilty)
    }
  }

  @Test(arguments: [true, false])
  func theSettingOfADependencyIsFoundWhetherThatFailsOrLooksHealthy(fails: Bool) async throws {
    try await Story.run { story in
      _ = try await shop(story)
      let guilty = try await story.set("configmaps", ["pool": "1"])
      try await story.release("web", ["image": "web:3"])
      let pod = try await story.start("web")
      let restart = try await story.release("db")
      try await story.start("db", fails ? .crash() : .ready)
      // A stalled rollout of a dependency does no harm.
      try await expect(story, .healthy)
      try await story.publish("db", isReady: !fails)
      try await story.report(pod, .unready)
      let answer = try await expect(story, .likely, guilty)
      #expect(
        answer.subject.name == (fails ? "db" : "web") && answer.trigger?.event.revision == restart)
    }
  }

  @Test(arguments: ["DATA_DIR", "BUILD_DIR"])
  func theOnlyChangeIsTheCauseWhateverItsName(name: String) async throws {
    try await Story.run { story in
      let pod = try await shop(story)
      let guilty = try await story.release("db", Self.variable(name, "/empty"))
      try await story.start("db")
      try await story.report(pod, .unready)
      #expect(
        try await expect(story, .likely, guilty).text.contains("Rule: it changed a dependency"))
    }
  }

  @Test(arguments: ["Ready", "DiskPressure"])
  func aFailingNodeIsTheAnswer(condition: String) async throws {
    try await Story.run { story in
      let pod = try await shop(story)
      let status: JSONValue = condition == "Ready" ? "Unknown" : "True"
      try await story.write(
        "nodes//node",
        ["status": ["conditions": [["type": .string(condition), "status": status]]]],
        by: "system:node:node")
      #expect(try await story.why().answer.text.contains("but nodes/node has a fault"))
      if condition == "Ready" {
        try await story.report(pod, .unready)
      } else {
        try await story.start("web", .starting)
        try await story.evict(pod)
        story.wait(600)
        try await story.set("configmaps", ["pool": "6"])
      }
      #expect(try await expect(story, .unexplained).text.hasPrefix("nodes/node fails: "))
    }
  }

  @Test func aReleaseOfADependencyIsClearedByTime() async throws {
    try await Story.run { story in
      let pod = try await shop(story)
      try await story.release("db", ["image": "db:2"])
      try await story.start("db")
      story.wait(3_600)
      try await story.report(pod, .unready)
      try await expect(story, .unexplained)
    }
  }

  @Test func anotherClientIsBlamedOnlyForAnOverload() async throws {
    try await Story.run { story in
      let pod = try await shop(story)
      let client = try await story.release("reports", Self.variable("DB_URL", "http://db:80"))
      try await story.report(pod, .unready)
      #expect(try await expect(story, .unexplained).suspects.first?.change.event.revision == client)
      #expect(try await story.why(log: "too many clients").answer.change?.event.revision == client)
    }
  }

  @Test func aNewServiceReachesTheNextPodThroughItsVariables() async throws {
    try await Story.run { story in
      _ = try await shop(story)
      let link = try await story.write("services/a/redis", ["spec": ["clusterIP": "10.0.0.9"]])
      try await story.start("web", .crash())
      try await expect(story, .unexplained)
      #expect(
        try await story.why(log: "bad port tcp://10.0.0.9:80").answer.change?.event.revision == link
      )
    }
  }

  @Test func theNameOfAPodLeadsToItsHeadlessService() async throws {
    try await Story.run { story in
      try await story.write(
        "services/a/peers", ["spec": ["clusterIP": "None", "publishNotReadyAddresses": true]])
      try await story.release("web", Self.variable("SEED", "db-0.peers.a.svc"))
      try await story.start("web")
      let guilty = try await story.write("services/a/peers", ["spec": ["clusterIP": "None"]])
      #expect(try await expect(story, .healthy).suspects.first?.change.event.revision == guilty)
      try await story.start("web", .crash())
      try await expect(story, .likely, guilty)
    }
  }

  @Test func aSlowFirstStartIsNoFailure() async throws {
    try await Story.run { story in
      try await story.release("web")
      try await story.start("web", .starting)
      story.wait(100)
      try await story.set("configmaps", [:])
      try await expect(story, .starting)
    }
  }

  @Test func aFailedRepairOfAProvenFaultIsNotItsCause() async throws {
    try await Story.run { story in
      _ = try await shop(story)
      let guilty = try await story.release("web", ["image": "Bad::x"])
      let repair = try await story.release("web", ["image": "Bad::y"])
      #expect(try await expect(story, .proven, guilty).laterEdit?.event.revision == repair)
    }
  }

  @Test func aMuchLaterFailureOfTheOldPodDoesNotClearABadRelease() async throws {
    try await Story.run { story in
      let old = try await shop(story)
      let guilty = try await story.release("web", ["image": "web:3"])
      try await story.start("web", .crash())
      story.wait(300)
      try await story.report(old, .unready)
      try await expect(story, .likely, guilty)
    }
  }

  @Test func aRollbackEndsAnOutage() async throws {
    try await Story.run { story in
      _ = try await shop(story)
      try await story.release("web", ["image": "web:3"])
      try await story.start("web", .crash())
      try await story.release("web", ["image": "web:2"])
      try await expect(story, .starting)
      let guilty = try await story.release("web", ["image": "web:4"])
      try await story.start("web", .crash())
      try await expect(story, .likely, guilty)
    }
  }

  @Test func aLaterFaultDoesNotExplainACrash() async throws {
    try await Story.run { story in
      try await story.set("configmaps", ["pool": "5"])
      try await story.release("web", Self.readsSettings)
      let pod = try await story.start("web")
      try await story.report(pod, .crash(reason: "OOMKilled"))
      story.wait(3_600)
      try await story.write("configmaps/a/settings", nil)
      try await expect(story, .unexplained)
      #expect(try await story.why().text.contains("deleted by alice"))
    }
  }

  @Test(
    arguments: [(nil, .unexplained), ("2026-01-01T00:00:05Z", .healthy)]
      as [(JSONValue?, Answer.Verdict)])
  func aCronJobWithoutPodsIsJudgedByItsStatus(success: JSONValue?, verdict: Answer.Verdict)
    async throws
  {
    try await Story.run { story in
      var status: JSONValue = ["lastScheduleTime": "2026-01-01T00:00:00Z"]
      status["lastSuccessfulTime"] = success
      try await story.write("cronjobs.batch/a/web", ["spec": ["suspend": true], "status": status])
      #expect(try await story.why(of: "cronjobs.batch").answer.verdict == verdict)
    }
  }

  @Test func aRoutesFaultConcernsOnlyItsOwnServiceAndIsNotHealthyOnceAccepted() async throws {
    try await Story.run { story in
      _ = try await shop(story)
      let paths = ["db", "db-2"].map { name -> JSONValue in
        ["backend": ["service": ["name": .string(name), "port": ["number": 80]]]]
      }
      var route: JSONValue = ["spec": ["rules": [["http": ["paths": .array(paths)]]]]]
      let resource = "ingresses.networking.k8s.io"
      try await story.write("\(resource)/a/web", route)
      #expect(try await story.why(of: resource).answer.verdict == .proven)
      #expect(try await story.why("db", of: "services").answer.verdict == .healthy)
      route.meta.annotations["taffrail.dev/accept"] = "routeBroken"
      try await story.write("\(resource)/a/web", route)
      #expect(try await story.why(of: resource).answer.verdict == .accepted)
    }
  }

  @Test func aChangeThatIsUndoneIsNotOfferedAgain() async throws {
    try await Story.run { story in
      try await story.set("configmaps", ["pool": "5"])
      try await story.release("web", Self.readsSettings)
      try await story.start("web")
      try await story.set("configmaps", ["pool": "auto"])
      try await story.start("web", .crash())
      let undo = try await story.set("configmaps", ["pool": "5"])
      #expect(try await expect(story, .likely).text.contains("Already undone: \(undo) "))
    }
  }

  @Test func aSharedSecretThatIsPutBackIsNoLoss() async throws {
    try await Story.run { story in
      let reads: JSONObject = ["envFrom": [["secretRef": ["name": "settings"]]]]
      try await story.set("secrets", ["password": "b2xk"])
      for name in ["db", "web"] { try await story.release(name, reads) }
      try await story.start("db")
      try await story.expose("db")
      try await story.release("web", Self.variable("DB_URL", "http://db:80"))
      try await story.start("web")
      let rotation = try await story.set("secrets", ["password": "bmV3"])
      try await story.start("web")
      try await expect(story, .proven, rotation)
      try await story.release("web")
      try await story.start("web")
      try await story.set("secrets", ["password": "b2xk"])
      try await story.start("web")
      try await expect(story, .healthy)
    }
  }

  @Test func aServiceThatReturnsWithAnAddressThatThePodHasNotKnownIsNotUndone() async throws {
    try await Story.run { story in
      func replace(_ address: JSONValue) async throws -> Revision {
        let deletion = try await story.write("services/a/db", nil)
        try await story.write(
          "services/a/db",
          ["spec": ["selector": ["app": "db"], "ports": [["port": 80]], "clusterIP": address]])
        return deletion
      }
      _ = try await shop(story)
      for address: JSONValue in ["10.0.0.1", "10.0.0.2"] { _ = try await replace(address) }
      let pod = try await story.start("web")
      let guilty = try await replace("10.0.0.1")
      try await story.report(pod, .unready)
      try await expect(story, .likely, guilty)
    }
  }

  @Test func aSearchThatWasCutShortSaysSo() async throws {
    try await Story.run { story in
      let hosts = (0..<70).map { "s\($0)" }
      for host in hosts { try await story.expose(host) }
      try await story.release("web", Self.variable("HOSTS", hosts.joined(separator: ",")))
      try await story.report(story.start("web"), .unready)
      let answer = try await expect(story, .unexplained)
      #expect(answer.text.contains("Search cut short: Only the nearest 64 dependencies"))
    }
  }
}
