import ContainerRuntime
import JSONDocument
import KubernetesCore
import Testing

@testable import Kubelet

struct PullRecordTests {
  /// The credentials of a pull secret, as a pod offers them.
  private func secret(_ password: String, uid: String = "1", namespace: String = "shop")
    -> [PullCredential]
  {
    let file: JSONValue = ["r.io": ["username": "u", "password": .string(password)]]
    let object: JSONValue = [
      "metadata": ["name": "login", "namespace": .string(namespace), "uid": .string(uid)],
      "type": "kubernetes.io/dockercfg",
      "data": [".dockercfg": .string(Base64.encode(file.serialized()))],
    ]
    return RegistryKeyring(secrets: [object]).credentials(for: "r.io/app")
  }

  @Test(arguments: [
    #"{"auths": {"r.io": {"auth": "bnVt\r\nOjAwNw==\n"}}}"#,
    #"{"Auths": {"r.io": {"Username": "num", "PASSWORD": "007"}}}"#,
    #"{"auths": {"r.io": {"Auth": "bnVtOjAwNw"}}}"#,
  ])
  func aSecretIsReadAsGoReadsIt(file: String) {
    let object: JSONValue = [
      "type": "kubernetes.io/dockerconfigjson",
      "data": [".dockerconfigjson": .string(Base64.encode(Array(file.utf8)))],
    ]
    let logins = RegistryKeyring(secrets: [object]).logins(for: "r.io/app")
    #expect(logins.map { "\($0.username):\($0.password)" } == ["num:007"])
  }

  private func pulled(with credentials: [PullCredential]) -> ImageAccess {
    var access = ImageAccess()
    access.record("a", login: credentials.first?.login, present: nil)
    _ = access.admit("a", credentials: credentials)
    return access
  }

  private func verdicts(_ access: ImageAccess, _ offers: [PullCredential]...) -> [Bool] {
    var access = access
    return offers.map { offer in
      // Each verdict also survives a restart of the kubelet.
      access = ImageAccess(access.json)
      return access.admit("a", credentials: offer)
    }
  }

  @Test func aSecretKeepsItsImageThroughRotations() {
    let access = pulled(with: secret("p"))
    #expect(verdicts(access, secret("q"), secret("r"), []) == [true, true, false])
    // A copy of the new login is accepted, and a copy of the replaced one is not.
    #expect(
      verdicts(access, secret("q"), secret("q", uid: "2"), secret("p", uid: "3"))
        == [true, true, false])
  }

  @Test func anotherSecretNeedsTheLoginOnce() {
    let access = pulled(with: secret("p"))
    #expect(
      verdicts(access, secret("x", uid: "2"), secret("x", namespace: "other")) == [false, false])
    #expect(verdicts(access, secret("p", uid: "2"), secret("x", uid: "2")) == [true, true])
  }

  @Test func aRecordOfRelease040LearnsItsSecret() {
    let access = ImageAccess([
      "a": ["198d48f83ea37d474e5a88c284428b0bd2b378e5582028410dd566fb6e4481f2"]
    ])
    #expect(verdicts(access, secret("q"), secret("p"), secret("q")) == [false, true, true])
  }

  @Test func theRecordsOfAnImageAreBounded() {
    var access = pulled(with: secret("p"))
    let admitted = (0..<300).filter { access.admit("a", credentials: secret("p", uid: "\($0)")) }
    #expect(admitted.count == 300 && access.json["a"]?.arrayValue?.count == 100)
  }

  @Test func aPullThatReturnedADigestProtectsTheImage() {
    var (access, image) = (ImageAccess(), Image())
    (image.id, image.repoDigests) = ("sha256:1", ["r.io/app@sha256:2"])
    access.record("r.io/app@sha256:2", login: secret("right").first?.login, present: nil)
    access.resolveDigests(of: image)
    let admitted = [[], secret("right")].map { access.admit(image.id, credentials: $0) }
    #expect(admitted == [false, true])
  }
}
