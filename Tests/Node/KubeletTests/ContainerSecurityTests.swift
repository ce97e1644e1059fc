import ContainerRuntime
import JSONDocument
import Testing

@testable import Kubelet

@Suite struct ContainerSecurityTests {
  private func complete(
    _ own: JSONValue, shared: JSONValue = [:], uid: Int64? = nil, username: String = ""
  ) throws -> LinuxContainerSecurityContext {
    let container: JSONValue = ["name": "main", "image": "i", "securityContext": own]
    let pod = PodSpecification([
      "metadata": ["name": "web", "namespace": "default", "uid": "u"],
      "spec": ["containers": [container], "securityContext": shared],
    ])
    var image = Image()
    if let uid { image.uid.value = uid }
    image.username = username
    var context = ContainerSettings.container(
      pod.containers[0], attempt: 0, pod: pod, imageID: ""
    ).linux.securityContext
    try ContainerSecurity(
      pod: pod.view, container: container, image: image, seccompFolder: "/x/seccomp"
    ).complete(&context)
    return context
  }

  @Test(arguments: [
    ("Localhost", "localhost/web"), ("RuntimeDefault", "runtime/default"),
    ("Unconfined", "unconfined"),
  ])
  func appArmorIsAlsoSentInTheDeprecatedField(type: String, expected: String) throws {
    let setting: JSONValue = [
      "appArmorProfile": ["type": .string(type), "localhostProfile": "web"]
    ]
    #expect(try complete(setting).apparmorProfile == expected)
    #expect(try complete([:], shared: setting).apparmorProfile == expected)
    #expect(try complete([:]).apparmorProfile == "")
  }

  @Test(
    arguments: [
      ("runAsUser breaks non-root policy", 0, 5, ""), ("image will run as root", nil, 0, ""),
      ("image will run as root", nil, nil, ""),
      ("image has non-numeric user (www)", nil, nil, "www"),
    ] as [(String, Int64?, Int64?, String)])
  func rootIsRefused(text: String, user: Int64?, imageUser: Int64?, name: String) {
    var own: JSONValue = ["runAsNonRoot": true]
    if let user { own["runAsUser"] = .int(user) }
    let error = #expect(throws: PodError.self) {
      try complete(own, uid: imageUser, username: name)
    }
    #expect(error?.reason == "CreateContainerConfigError")
    #expect(error?.message.contains(text) == true)
    #expect(error?.message.hasSuffix("(pod: \"web_default(u)\", container: main)") == true)
  }

  @Test func othersThanRootMayRun() throws {
    _ = try complete(["runAsNonRoot": true, "runAsUser": 7], uid: 0)
    _ = try complete(["runAsNonRoot": true], uid: 7)
    _ = try complete(["runAsNonRoot": false], shared: ["runAsNonRoot": true], uid: 0)
    #expect(throws: PodError.self) { try complete([:], shared: ["runAsNonRoot": true], uid: 0) }
  }

  @Test func aGroupAloneGoesWithTheUserOfTheImage() throws {
    let byName = try complete(["runAsGroup": 9], username: "www")
    #expect(byName.runAsUsername == "www" && !byName.hasRunAsUser && byName.runAsGroup.value == 9)
    #expect(try complete(["runAsGroup": 9], uid: 7).runAsUser.value == 7)
    let root = try complete(["runAsGroup": 9])
    #expect(root.hasRunAsUser && root.runAsUser.value == 0)
    #expect(try complete([:], shared: ["runAsUser": 3, "runAsGroup": 9]).runAsUser.value == 3)
  }

  @Test func profilesAndProc() throws {
    let own: JSONValue = [
      "procMount": "Unmasked",
      "seccompProfile": ["type": "Localhost", "localhostProfile": "a/b.json"],
      "appArmorProfile": ["type": "Localhost", "localhostProfile": "mine"],
    ]
    let context = try complete(own, shared: ["seccompProfile": ["type": "RuntimeDefault"]])
    #expect(context.maskedPaths.isEmpty && context.readonlyPaths.isEmpty)
    #expect(context.seccomp.profileType == .localhost)
    #expect(context.seccomp.localhostRef == "/x/seccomp/a/b.json")
    #expect(context.apparmor.profileType == .localhost && context.apparmor.localhostRef == "mine")
    #expect(try !complete([:]).maskedPaths.isEmpty)
  }
}

@Suite struct PodRefusalTests {
  private func reason(_ security: JSONValue, _ more: JSONValue = [:], hasAppArmor: Bool = false)
    -> PodFailure?
  {
    var spec: JSONValue = ["containers": [["name": "main"]], "securityContext": security]
    for (key, value) in more.objectValue ?? [:] { spec[key] = value }
    return PodAdmission(hasAppArmor: hasAppArmor).rejection(
      of: PodSpecification(["spec": spec]),
      fit: NodeFit(node: ["status": ["allocatable": ["pods": "1"]]], others: []))
  }

  private func sysctl(_ name: String) -> JSONValue { ["sysctls": [["name": .string(name)]]] }

  @Test func onlySafeSysctls() {
    #expect(reason([:]) == nil)
    #expect(reason(sysctl("kernel.shm_rmid_forced")) == nil)
    #expect(reason(sysctl("net/ipv4/tcp_syncookies")) == nil)
    let refused = reason(sysctl("kernel.msgmax"))
    #expect(refused?.reason == "SysctlForbidden")
    #expect(refused?.message == "forbidden sysctl: \"kernel.msgmax\" not allowlisted")
    #expect(reason(sysctl("net.ipv4.tcp_syncookies"), ["hostNetwork": true]) != nil)
    #expect(reason(sysctl("kernel.shm_rmid_forced"), ["hostIPC": true]) != nil)
    #expect(reason(sysctl("kernel.shm_rmid_forced"), ["hostNetwork": true]) == nil)
  }

  @Test func whatThisNodeCannotDo() {
    #expect(
      reason(["supplementalGroupsPolicy": "Strict"])?.reason
        == "SupplementalGroupsPolicyNotSupported")
    let profile: JSONValue = ["appArmorProfile": ["type": "RuntimeDefault"]]
    #expect(reason(profile)?.reason == "AppArmor")
    #expect(reason(profile, hasAppArmor: true) == nil)
    #expect(reason(["appArmorProfile": ["type": "Unconfined"]]) == nil)
  }
}
