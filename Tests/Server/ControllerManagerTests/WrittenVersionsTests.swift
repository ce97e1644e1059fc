import JSONDocument
import KubernetesClient
import Testing

@testable import ControllerManager

@Suite struct WrittenVersionsTests {
  private static func job(_ version: String, uid: String = "u1", name: String = "a") -> JSONValue {
    [
      "metadata": [
        "namespace": "default", "name": .string(name), "uid": .string(uid),
        "resourceVersion": .string(version),
      ]
    ]
  }

  @Test func anObjectIsOutdatedUntilTheWriteShows() {
    var versions = WrittenVersions()
    #expect(!versions.isOutdated(Self.job("5")))
    versions.wrote(Self.job("12"))
    // As a number: "5" would come after "12".
    #expect(versions.isOutdated(Self.job("5")))
    #expect(versions.isOutdated(Self.job("11")))
    #expect(!versions.isOutdated(Self.job("5", name: "b")))
    #expect(!versions.isOutdated(Self.job("12")))
    #expect(!versions.isOutdated(Self.job("13")))
  }

  @Test func anotherObjectOfTheSameNameIsNew() {
    var versions = WrittenVersions()
    versions.wrote(Self.job("12"))
    #expect(!versions.isOutdated(Self.job("3", uid: "u2")))
  }

  /// What another controller wrote before is not known, and neither is an object that was made anew.
  @Test func onlyObjectsThatWereWrittenOrReadAreKnown() {
    var versions = WrittenVersions()
    #expect(!versions.knows(Self.job("5")))
    versions.wrote(Self.job("12"))
    #expect(versions.knows(Self.job("5")))
    #expect(!versions.knows(Self.job("13", uid: "u2")))
    versions.forget(Self.job("12").key)
    #expect(!versions.knows(Self.job("12")))
  }
}
