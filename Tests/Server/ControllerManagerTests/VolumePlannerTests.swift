import JSONDocument
import KubernetesClient
import KubernetesCore
import Testing

@testable import ControllerManager

/// Which claim gets which volume, and what becomes of both.
@Suite struct VolumePlannerTests {
  static func claim(
    size: String = "1Gi", annotations: JSONValue = [:], phase: String = "Pending",
    spec: JSONValue = [:]
  ) -> JSONValue {
    var spec = spec
    spec["accessModes"] = spec["accessModes"] ?? ["ReadWriteOnce"]
    spec["resources"] = ["requests": ["storage": .string(size)]]
    spec["storageClassName"] = spec["storageClassName"] ?? "c"
    return [
      "metadata": [
        "name": "data", "namespace": "n", "uid": "u1", "resourceVersion": "7",
        "annotations": annotations,
      ],
      "spec": spec, "status": ["phase": .string(phase)],
    ]
  }

  static func volume(
    _ name: String, size: String = "1Gi", phase: String = "Available", claim: JSONValue? = nil,
    annotations: JSONValue = [:], labels: JSONValue = [:], spec: JSONValue = [:]
  ) -> JSONValue {
    var spec = spec
    spec["accessModes"] = spec["accessModes"] ?? ["ReadWriteOnce", "ReadOnlyMany"]
    spec["capacity"] = ["storage": .string(size)]
    spec["storageClassName"] = spec["storageClassName"] ?? "c"
    spec["claimRef"] = claim
    return [
      "metadata": [
        "name": .string(name), "uid": .string(name), "annotations": annotations, "labels": labels,
      ],
      "spec": spec, "status": ["phase": .string(phase)],
    ]
  }

  static let reference: JSONValue = ["namespace": "n", "name": "data", "uid": "u1"]
  static let kept: JSONValue = ["namespace": "n", "name": "data"]
  static let others: JSONValue = ["namespace": "n", "name": "other", "uid": "u2"]
  static let bound: JSONValue = [VolumeAnnotation.bindCompleted: "yes"]

  struct Case: Sendable, CustomTestStringConvertible {
    var name: String
    var claim = VolumePlannerTests.claim()
    var volumes: [JSONValue]
    /// A volume's name; nil: none.
    var expected: String?
    var testDescription: String { name }
  }

  static let cases: [Case] = [
    Case(
      name: "the smallest that fits",
      volumes: [volume("a", size: "4Gi"), volume("b", size: "2Gi"), volume("c", size: "500Mi")],
      expected: "b"),
    Case(
      name: "of equal ones the first by name", volumes: [volume("z"), volume("a")], expected: "a"),
    Case(
      name: "one that is kept for the claim goes first",
      volumes: [volume("a"), volume("b", size: "9Gi", claim: kept)], expected: "b"),
    Case(name: "another claim's", volumes: [volume("a", claim: others)]),
    Case(
      name: "kept for one of the same name that is gone",
      volumes: [
        volume("a", claim: ["namespace": "n", "name": "data", "uid": "old"])
      ]),
    Case(name: "released ones are not taken", volumes: [volume("a", phase: "Released")]),
    Case(name: "another class", volumes: [volume("a", spec: ["storageClassName": "d"])]),
    Case(name: "another mode", volumes: [volume("a", spec: ["volumeMode": "Block"])]),
    Case(
      name: "too few access modes",
      claim: claim(spec: ["accessModes": ["ReadWriteOnce", "ReadWriteMany"]]),
      volumes: [volume("a")]),
    Case(
      name: "labels",
      claim: claim(spec: ["selector": ["matchLabels": ["disk": "fast"]]]),
      volumes: [volume("a"), volume("b", labels: ["disk": "fast"])], expected: "b"),
  ]

  @Test(arguments: cases) func matching(_ example: Case) {
    let found = VolumeMatching.find(for: ClaimFacts(example.claim), among: example.volumes)
    #expect(found?.meta.name == example.expected)
  }

  static func storageClass(_ mode: String, provisioner: String = "p", isDefault: Bool = false)
    -> JSONValue
  {
    [
      "metadata": [
        "name": "c",
        "annotations": [
          "storageclass.kubernetes.io/is-default-class": .string(isDefault ? "true" : "false")
        ],
      ],
      "provisioner": .string(provisioner), "volumeBindingMode": .string(mode),
    ]
  }

  static func steps(
    _ claim: JSONValue, volumes: [JSONValue] = [], classes: [JSONValue] = [],
    named: JSONValue? = nil
  ) -> [ClaimPlanner.Step] {
    ClaimPlanner(claim: claim, volumes: volumes, classes: classes, named: named).steps()
  }

  /// Without the events, whose texts are upstream's.
  static func actions(_ steps: [ClaimPlanner.Step]) -> [ClaimPlanner.Step] {
    steps.filter { if case .record = $0 { false } else { true } }
  }

  @Test func aClaimFindsItsVolume() {
    let waits = Self.storageClass("WaitForFirstConsumer")
    let volume = Self.volume("a")
    #expect(Self.steps(Self.claim(), volumes: [volume]) == [.bind(volume: volume)])
    // The scheduler chooses, and keeps the volume for the claim.
    #expect(
      Self.actions(Self.steps(Self.claim(), volumes: [volume], classes: [waits]))
        == [.setPhase("Pending")])
    let kept = Self.volume("a", claim: Self.reference)
    #expect(
      Self.steps(Self.claim(), volumes: [kept], classes: [waits]) == [.bind(volume: kept)])
    let chosen = Self.claim(annotations: ["volume.kubernetes.io/selected-node": "w"])
    #expect(
      Self.actions(Self.steps(chosen, classes: [waits]))
        == [.setPhase("Pending"), .askProvisioner("p")])
    #expect(
      Self.actions(Self.steps(Self.claim(), classes: [Self.storageClass("Immediate")]))
        == [.setPhase("Pending"), .askProvisioner("p")])
    #expect(
      Self.actions(
        Self.steps(
          Self.claim(),
          classes: [Self.storageClass("Immediate", provisioner: VolumeProvisioner.none)]))
        == [.setPhase("Pending")])
  }

  @Test(
    arguments: [
      ("example.com/x", .askProvisioner("example.com/x")),
      ("kubernetes.io/aws-ebs", .askProvisioner("ebs.csi.aws.com")), ("kubernetes.io/rbd", nil),
      (VolumeProvisioner.none, nil),
    ] as [(String, ClaimPlanner.Step?)])
  func whoIsAskedForAVolume(_ provisioner: String, _ expected: ClaimPlanner.Step?) {
    let steps = Self.steps(
      Self.claim(), classes: [Self.storageClass("Immediate", provisioner: provisioner)])
    #expect(steps.first { if case .askProvisioner = $0 { true } else { false } } == expected)
  }

  /// It is said each time: events are kept for an hour only.
  @Test func whoWasAskedIsStillTold() {
    let asked = Self.claim(annotations: ["volume.kubernetes.io/storage-provisioner": "p"])
    let steps = Self.steps(asked, classes: [Self.storageClass("Immediate")])
    #expect(Self.actions(steps) == [.setPhase("Pending")])
    #expect(steps.contains { if case .record = $0 { true } else { false } })
  }

  @Test(arguments: [
    ([], "waiting for first consumer to be created before binding"),
    (["p"], "waiting for pod p to be scheduled"),
    (["q", "p"], "waiting for pods p,q to be scheduled"),
  ])
  func whatAClaimWaitsFor(_ pods: [String], _ expected: String) {
    let planner = ClaimPlanner(
      claim: Self.claim(), volumes: [], classes: [Self.storageClass("WaitForFirstConsumer")],
      named: nil, waitingPods: pods)
    guard case .record(_, _, let message) = planner.steps().first else {
      Issue.record("no event")
      return
    }
    #expect(message == expected)
  }

  @Test func aClaimWithoutAClassGetsTheDefault() {
    var claim = Self.claim()
    claim.set(nil, at: "spec", "storageClassName")
    let classes = [Self.storageClass("Immediate", isDefault: true)]
    #expect(Self.steps(claim, classes: classes) == [.assignClass("c")])
    claim.set("", at: "spec", "storageClassName")
    #expect(Self.actions(Self.steps(claim, classes: classes)) == [.setPhase("Pending")])
  }

  @Test func aClaimThatNamesItsVolume() {
    let claim = Self.claim(spec: ["volumeName": "a"])
    #expect(Self.steps(claim) == [.setPhase("Pending")])
    let volume = Self.volume("a")
    #expect(Self.steps(claim, named: volume) == [.bind(volume: volume)])
    for wrong in [
      Self.volume("a", size: "1Mi"), Self.volume("a", claim: Self.others),
      Self.volume("a", spec: ["storageClassName": "x"]),
    ] {
      #expect(Self.actions(Self.steps(claim, named: wrong)) == [.setPhase("Pending")])
    }
  }

  @Test func aBoundClaimThatLosesItsVolume() {
    let claim = Self.claim(
      annotations: Self.bound, phase: "Bound", spec: ["volumeName": "a"])
    #expect(Self.actions(Self.steps(claim)) == [.setPhase("Lost")])
    #expect(
      Self.actions(Self.steps(claim, named: Self.volume("a", claim: Self.others)))
        == [.setPhase("Lost")])
    let own = Self.volume("a", phase: "Bound", claim: Self.reference)
    #expect(Self.steps(claim, named: own) == [.bind(volume: own)])
  }

  @Test func bothSidesOfABinding() {
    let claim = Self.claim()
    let volume = VolumeBinding.volume(Self.volume("a", size: "2Gi"), boundTo: claim)
    #expect(volume.at("spec", "claimRef", "uid") == "u1")
    #expect(volume.meta.annotation(VolumeAnnotation.boundByController) == "yes")
    #expect(VolumeBinding.volume(volume, boundTo: claim) == volume)
    #expect(VolumeBinding.unbound(volume).at("spec", "claimRef") == nil)
    let owner = VolumeBinding.claim(claim, boundTo: volume)
    #expect(ClaimFacts(owner).isBound && ClaimFacts(owner).volumeName == "a")
    #expect(
      VolumeBinding.status(of: owner, boundTo: volume) == [
        "phase": "Bound", "accessModes": ["ReadWriteOnce", "ReadOnlyMany"],
        "capacity": ["storage": "2Gi"],
      ])
    // A volume that its maker kept for the claim stays kept for it.
    let kept = VolumeBinding.volume(Self.volume("a", claim: Self.kept), boundTo: claim)
    #expect(kept.meta.annotation(VolumeAnnotation.boundByController) == nil)
    #expect(VolumeBinding.unbound(kept).at("spec", "claimRef", "name") == "data")
  }

  struct Fate: Sendable, CustomTestStringConvertible {
    var name: String
    var volume: JSONValue
    var claim: JSONValue?
    var expected: [VolumePlanner.Step]
    var testDescription: String { name }
  }

  static let fates: [Fate] = [
    Fate(name: "new", volume: volume("a", phase: ""), expected: [.setPhase("Available")]),
    Fate(
      name: "bound", volume: volume("a", phase: "", claim: reference),
      claim: claim(spec: ["volumeName": "a"]), expected: [.setPhase("Bound")]),
    Fate(
      name: "the claim does not know yet", volume: volume("a", claim: reference), claim: claim(),
      expected: [.wakeClaim]),
    Fate(
      name: "the claim has another", volume: volume("a", claim: reference),
      claim: claim(spec: ["volumeName": "b"]), expected: [.unbind]),
    Fate(
      name: "retained", volume: volume("a", phase: "Bound", claim: reference),
      expected: [.setPhase("Released")]),
    Fate(
      name: "its provisioner deletes it",
      volume: volume(
        "a", phase: "Bound", claim: reference,
        annotations: ["pv.kubernetes.io/provisioned-by": "p"],
        spec: ["persistentVolumeReclaimPolicy": "Delete"]), expected: [.setPhase("Released")]),
    Fate(
      name: "nobody can delete it",
      volume: volume(
        "a", phase: "Bound", claim: reference, spec: ["persistentVolumeReclaimPolicy": "Delete"]),
      expected: [
        .fail(
          reason: "VolumeFailedDelete",
          message:
            "error getting deleter volume plugin for volume \"a\": no volume plugin matched")
      ]),
    Fate(
      name: "a folder of the machine",
      volume: volume(
        "a", phase: "Bound", claim: reference,
        spec: [
          "persistentVolumeReclaimPolicy": "Delete", "hostPath": ["path": "/mnt/data"],
        ]),
      expected: [
        .fail(
          reason: "VolumeFailedDelete",
          message: "error getting deleter volume plugin for volume \"a\": "
            + "no deletable volume plugin matched")
      ]),
  ]

  @Test(arguments: fates) func volumes(_ example: Fate) {
    let steps = VolumePlanner(volume: example.volume, claim: example.claim).steps()
    #expect(steps.filter { if case .record = $0 { false } else { true } } == example.expected)
  }
}
