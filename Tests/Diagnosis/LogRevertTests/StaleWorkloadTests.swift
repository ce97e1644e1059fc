import JSONDocument
import KubernetesCore
import LogHistory
import Testing

@testable import LogRevert

struct StaleWorkloadTests {
  private static let fromAll: String = "'envFrom':[{'configMapRef':{'name':'c'}}]"

  private static func variable(_ key: String) -> String {
    "'env':[{'name':'A','valueFrom':{'configMapKeyRef':{'name':'c','key':'\(key)'}}}]"
  }

  private func pod(_ container: String = fromAll, restarts: Int = 0) -> CoreV1.Pod {
    CoreV1.Pod(
      json(
        """
        {'metadata':{'name':'p','namespace':'shop','uid':'p',
           'ownerReferences':[{'uid':'r','controller':true}]},
         'spec':{'serviceAccountName':'c','containers':[{'name':'a',\(container)}],
           'volumes':[{'name':'v','configMap':{'name':'c'}},
             {'name':'t','projected':{'sources':[{'serviceAccountToken':{}}]}}]},
         'status':{'containerStatuses':[
           {'name':'a','restartCount':\(restarts),'state':{'running':{}}}]}}
        """))
  }

  private func input(_ resource: String = "configmaps", start: CoreV1.Pod? = nil, end: CoreV1.Pod?)
    -> StaleInput
  {
    StaleInput(
      reference: ObjectReference(resource: resource, namespace: "shop", name: "c"), keys: ["bad"],
      podsAtStart: start.map { ["p": $0] } ?? [:], podsAtEnd: end.map { ["p": $0] } ?? [:])
  }

  @Test(arguments: [
    (fromAll, "a reverted value"), (variable("bad"), "a reverted value"), (variable("other"), nil),
    ("'volumeMounts':[{'name':'v','subPath':'bad'}]", "a subPath mount "),
    ("'volumeMounts':[{'name':'v'}]", "reverted files o"), ("'volumeMounts':[{'name':'t'}]", nil),
  ])
  func aContainerHoldsOnlyTheKeysThatItReads(container: String, reason: String?) {
    let pod = pod(container)
    #expect(input(end: pod).reason(for: pod).map { String($0.prefix(16)) } == reason)
  }

  @Test func onlyAContainerThatStartedWithTheVersionHoldsIt() {
    let (first, second) = (pod(), pod(restarts: 1))
    #expect(input(start: first, end: first).reason(for: first) == nil)
    #expect(input(start: first, end: second).reason(for: second) != nil)
    #expect(input(end: first).reason(for: second) == nil)
    #expect(input(end: nil).reason(for: first) == nil)
  }

  @Test func aCrashingPodKeepsTheSubPathThatItStartedWith() {
    var pod = pod("'volumeMounts':[{'name':'v','subPath':'bad'}]")
    pod.status.containerStatuses = []
    #expect(input(end: pod).reason(for: pod)?.hasPrefix("a subPath mount") == true)
    #expect(input(start: pod, end: pod).reason(for: pod) == nil)
  }

  @Test(arguments: [(true, "OrderedReady", 1), (true, "Parallel", 0), (false, "OrderedReady", 0)])
  func onlyUpstreamsOrderedSetNeedsItsOutdatedPodDeleted(
    isUpstream: Bool, policy: String, count: Int
  ) {
    let set = json(
      "{'kind':'StatefulSet','metadata':{'name':'s'},'spec':{'podManagementPolicy':'\(policy)'}}")
    let found = StaleWorkload.find(
      among: [pod()], inputs: [], owners: ["r": set], outdated: ["p"], isUpstream: isUpstream)
    #expect(found.count(where: \.canRestart) == count)
  }

  @Test func aPodThatPredatesItsServiceAccountHoldsADeadToken() {
    #expect(
      input("serviceaccounts", end: pod()).reason(for: pod(restarts: 1))
        == "a token of the deleted serviceaccounts/shop/c")
    #expect(input("serviceaccounts", end: nil).reason(for: pod()) == nil)
  }

  @Test(arguments: [
    ("'template':{'spec':{'hostname':'a'}}", ["deployments/shop/d true"]),
    ("'template':{'spec':{'hostname':'b'}}", []), ("'paused':true", ["pods/shop/p false"]),
  ])
  func aPodIsNamedWithItsWorkloadUnlessARolloutReplacesIt(spec: String, expected: [String]) {
    let replicaSet = json(
      """
      {'metadata':{'ownerReferences':[{'uid':'d','controller':true}]},
       'spec':{'template':{'metadata':{'labels':{'a':'b','pod-template-hash':'1'}},
         'spec':{'hostname':'a'}}}}
      """)
    var deployment = AppsV1.Deployment(
      json("{'kind':'Deployment','metadata':{'name':'d'},'spec':{\(spec)}}"))
    deployment.spec.template.metadata.labels["a"] = "b"
    let found = StaleWorkload.find(
      among: [pod()], inputs: [input(end: pod())], owners: ["r": replicaSet, "d": deployment.json])
    #expect(found.map { "\($0.reference) \($0.canRestart)" } == expected)
  }
}
