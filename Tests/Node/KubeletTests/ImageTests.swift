import ContainerRuntime
import JSONDocument
import KubernetesCore
import Synchronization
import Testing

@testable import Kubelet

@Suite struct ImageReferenceTests {
  @Test(arguments: [
    ("busybox", "docker.io/library/busybox", "busybox:latest"),
    ("busybox:1", "docker.io/library/busybox", "busybox:1"),
    ("taffrail/busybox:1", "docker.io/taffrail/busybox", "taffrail/busybox:1"),
    ("index.docker.io/a/b", "docker.io/a/b", "index.docker.io/a/b:latest"),
    ("localhost/web", "localhost/web", "localhost/web:latest"),
    ("registry:5000/team/web", "registry:5000/team/web", "registry:5000/team/web:latest"),
    ("ghcr.io/a/b__c/d-e.f:v1.2_3", "ghcr.io/a/b__c/d-e.f", "ghcr.io/a/b__c/d-e.f:v1.2_3"),
    ("[::1]:5000/web", "[::1]:5000/web", "[::1]:5000/web:latest"),
    (
      "web@sha256:0123456789abcdef0123456789abcdef", "docker.io/library/web",
      "web@sha256:0123456789abcdef0123456789abcdef"
    ),
  ])
  func reads(text: String, repository: String, tagged: String) throws {
    #expect(try ImageReference(parsing: text).repository == repository)
    #expect(try ImageReference.withTag(text) == tagged)
  }

  @Test(arguments: [
    "", ":1", "web:", "web:a b", "-web", "web-", "a//b", "a...b", "a___b", "Web", "web@sha256:12",
    "registry:port/web", "a/b/", "web@", ".a.com/web", "nope:!",
  ])
  func refuses(text: String) {
    #expect(throws: ImageReference.Invalid.self) { try ImageReference(parsing: text) }
  }

  @Test(arguments: [("Web:1", "library/Web"), ("r.io/team/Web", "team/Web")])
  func namesARepositoryInUppercase(text: String, name: String) {
    let error = #expect(throws: ImageReference.Invalid.self) { try ImageReference(parsing: text) }
    #expect(
      error?.message == "invalid reference format: repository name (\(name)) must be lowercase")
  }
}

@Suite struct WantedImageTests {
  @Test func containersNeedTheirOwnImageAndThoseTheyMount() throws {
    let pod = PodSpecification([
      "metadata": ["name": "p"],
      "spec": [
        "containers": [
          [
            "name": "web", "image": "web:1", "imagePullPolicy": "Never",
            "volumeMounts": [
              ["name": "site", "mountPath": "/a"], ["name": "tmp", "mountPath": "/b"],
            ],
          ],
          ["name": "log", "image": "log:1"],
        ],
        "volumes": [
          ["name": "site", "image": ["reference": "site:2", "pullPolicy": "Always"]],
          ["name": "tmp", "emptyDir": [:]],
        ],
      ],
    ])
    let own = WantedImage(container: "web", reference: "web:1", pullPolicy: "Never")
    let site = WantedImage(
      container: "web", volume: "site", reference: "site:2", pullPolicy: "Always")
    #expect(WantedImage.all(of: pod.containers[0], in: pod) == [own, site])
    #expect(WantedImage.all(of: pod.containers[1], in: pod).map(\.reference) == ["log:1"])
  }
}

@Suite struct RegistryKeyringTests {
  private func secret(_ logins: JSONValue, old: Bool = false) -> JSONValue {
    let document: JSONValue = old ? logins : ["auths": logins]
    return [
      "type": old ? "kubernetes.io/dockercfg" : "kubernetes.io/dockerconfigjson",
      "data": [
        old ? ".dockercfg" : ".dockerconfigjson": .string(Base64.encode(document.serialized()))
      ],
    ]
  }

  private func users(_ secrets: [JSONValue], _ repository: String) -> [String] {
    RegistryKeyring(secrets: secrets).logins(for: repository).map {
      "\($0.username):\($0.password)"
    }
  }

  @Test(arguments: [
    ("r.io", "r.io/web", true), ("r.io", "r.io:5000/web", false),
    ("r.io:5000", "r.io:5000/web", true), ("*.r.io", "a.r.io/web", true),
    ("*.r.io", "r.io/web", false), ("*.r.io", "a.b.r.io/web", false),
    ("a*c.r.io", "abbc.r.io/web", true), ("?.r.io", "a.r.io/web", true),
    ("r.io/team", "r.io/team/web", true), ("r.io/team", "r.io/other/web", false),
    ("https://r.io/v2/", "r.io/web", true), ("http://r.io/v1/team", "r.io/team/web", true),
    ("https://index.docker.io/v1/", "docker.io/library/web", true),
    ("docker.io", "docker.io/library/web", true), ("r.io", "docker.io/library/web", false),
  ])
  func findsThePlace(place: String, repository: String, matches: Bool) {
    let secret = secret([place: ["username": "u", "password": "p"]])
    #expect(users([secret], repository) == (matches ? ["u:p"] : []))
  }

  @Test func readsEncodedLogins() {
    // "a:b:c", with and without its padding, beside names that it takes the place of.
    #expect(
      users([secret(["r.io": ["auth": "YTpiOmM=", "username": "x"]])], "r.io/w") == ["a:b:c"])
    #expect(users([secret(["r.io": ["auth": "YTpiOmM"]], old: true)], "r.io/w") == ["a:b:c"])
  }

  @Test func theMostSpecificGoesFirstAndAllAreTried() {
    let first = secret([
      "r.io": ["username": "host", "password": ""], "r.io/team": ["username": "team"],
    ])
    let second = secret(["r.io": ["username": "other"]])
    #expect(users([first, second], "r.io/team/web") == ["team:", "host:", "other:"])
    #expect(users([first, first], "r.io/web") == ["host:"])
  }

  @Test func passesOverWhatItCannotRead() {
    let broken: JSONValue = [
      "type": "kubernetes.io/dockerconfigjson", "data": [".dockerconfigjson": "bm8="],
    ]
    #expect(users([broken, ["type": "Opaque", "data": [:]], .null], "r.io/web") == [])
  }
}

@Suite struct ImageAccessTests {
  private func login(_ user: String, _ password: String) -> RegistryLogin {
    var login = RegistryLogin()
    login.username = user
    login.password = password
    return login
  }

  @Test func whatALoginOpenedIsNotOpenToAll() {
    var access = ImageAccess()
    #expect(access.isFree("a") && access.permits("a", logins: []))
    access.record("a", login: login("u", "p"), present: ["a"])
    #expect(!access.isFree("a") && !access.permits("a", logins: []))
    #expect(!access.permits("a", logins: [login("u", "x"), login("up", "")]))
    #expect(access.permits("a", logins: [login("u", "x"), login("u", "p")]))
    access.record("a", login: login("v", "q"), present: ["a"])
    #expect(access.permits("a", logins: [login("u", "p")]))
    access.record("a", login: nil, present: ["a"])
    #expect(access.isFree("a"))
  }

  @Test func isKeptWithoutItsPasswordsAndOnlyForPresentImages() {
    var access = ImageAccess()
    access.record("a", login: login("u", "secret"), present: [])
    access.record("b", login: login("u", "secret"), present: ["a"])
    #expect(ImageAccess(access.json) == access)
    let text = String(decoding: access.json.serialized(), as: UTF8.self)
    #expect(!text.contains("secret"))
    access.record("b", login: login("u", "secret"), present: ["b"])
    #expect(access.isFree("a") && !access.isFree("b"))
    let nonsense: JSONValue = "nonsense"
    #expect(ImageAccess(nonsense) == ImageAccess())
  }
}

@Suite struct ImageCollectionTests {
  private func image(_ id: String, _ size: UInt64, isPulled: Bool = true) -> Image {
    var image = Image()
    image.id = id
    image.size = size
    image.repoTags = ["r.io/\(id):1"]
    if isPulled { image.repoDigests = ["r.io/\(id)@sha256:0"] }
    return image
  }

  private func surplus(used: Int64, at seconds: Int64 = 1000) -> [String] {
    let images = [
      image("old", 3), image("used", 9), image("new", 9), image("newer", 9),
      image("file", 9, isPulled: false),
    ]
    var collection = ImageCollection()
    collection.observe(images.filter { $0.id != "newer" }, inUse: ["new"], seconds: 10)
    collection.observe(images, inUse: ["used"], seconds: 990)
    collection.observe(images, inUse: ["used"], seconds: 1000)
    return collection.surplus(
      images, disk: .init(capacityBytes: 100, availableBytes: 100 - used), seconds: seconds)
  }

  @Test(
    arguments: [(84, []), (85, ["old", "new"]), (100, ["old", "new"])] as [(Int64, [String])])
  func removesTheLeastRecentlyUsed(used: Int64, expected: [String]) {
    #expect(surplus(used: used) == expected)
  }

  @Test func keepsPinnedImagesAndThePauseImage() {
    var images = [image("pinned", 5), image("pause", 5), image("other", 5)]
    images[0].pinned = true
    images[1].repoTags = ["docker.io/taffrail/pause:1"]
    var collection = ImageCollection()
    collection.observe(images, inUse: [], seconds: 1)
    let disk = ImageCollection.Disk(capacityBytes: 100, availableBytes: 0)
    #expect(collection.surplus(images, disk: disk, seconds: 500) == ["other"])
  }

  @Test func removesAnImportedImageThatHasLostItsTag() {
    var images = [image("old", 5, isPulled: false), image("new", 5, isPulled: false)]
    images[0].repoTags = []
    var collection = ImageCollection()
    collection.observe(images, inUse: [], seconds: 1)
    #expect(collection.removable(images, seconds: 500).map(\.id) == ["old"])
  }

  @Test func continuesPastAnImageThatCannotBeRemoved() async {
    let images = [image("a", 5), image("b", 5), image("c", 5)]
    var collection = ImageCollection()
    collection.observe(images, inUse: [], seconds: 1)
    let disk = ImageCollection.Disk(capacityBytes: 100, availableBytes: 15)
    let tried = Mutex<[String]>([])
    await collection.removeSurplus(images, disk: disk, seconds: 500) { id in
      tried.withLock { $0.append(id) }
      return id != "a"
    }
    #expect(tried.withLock { $0 } == ["a", "b"])
  }

  @Test func stopsWhenThereIsRoom() {
    var collection = ImageCollection()
    let images = [image("a", 5), image("b", 5)]
    collection.observe(images, inUse: [], seconds: 1)
    collection.observe(images, inUse: [], seconds: 500)
    let disk = ImageCollection.Disk(capacityBytes: 100, availableBytes: 15)
    #expect(collection.surplus(images, disk: disk, seconds: 500) == ["a"])
    let unknown = ImageCollection.Disk(capacityBytes: 0, availableBytes: 0)
    #expect(collection.surplus(images, disk: unknown, seconds: 500) == [])
  }

  @Test func theNodeListsItsLargestImages() {
    let images = (0..<60).map { image("i\($0)", UInt64($0)) }
    let status = NodeImages.status(images)
    #expect(status.arrayValue?.count == 50)
    #expect(status[0] == ["names": ["r.io/i59@sha256:0", "r.io/i59:1"], "sizeBytes": 59])
  }
}

@Suite struct PullDurationTests {
  @Test(
    arguments: [
      (0, "0s"), (85, "85ms"), (1000, "1s"), (1204, "1.204s"), (125_010, "2m5.01s"),
      (3_600_000, "1h0m0s"),
    ] as [(Int64, String)])
  func readsAsGoPrintsIt(milliseconds: Int64, text: String) {
    #expect(Duration.milliseconds(milliseconds).goText == text)
  }
}

extension ImageAccess {
  fileprivate func permits(_ image: String, logins: [RegistryLogin]) -> Bool {
    var copy = self
    return copy.admit(image, credentials: logins.map { PullCredential(login: $0) })
  }
}
