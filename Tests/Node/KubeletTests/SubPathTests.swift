import Foundation
import Glibc
import JSONDocument
import Testing

@testable import Kubelet

/// Parts of volumes, on a real disk.
@Suite struct SubPathTests {
  @Test(arguments: [
    ("a", "a"), ("a/b", "a/b"), ("inside", "a/b"), ("up", "a"), ("new/deep", "new/deep"),
  ])
  func subpathsStayInTheVolume(_ path: String, _ expected: String) throws {
    let folder = TestFolder.folder()
    defer { TestFolder.remove(folder) }
    try FileManager.default.createDirectory(
      atPath: "\(folder)/a/b", withIntermediateDirectories: true)
    symlink("a/b", "\(folder)/inside")
    symlink("a/../a", "\(folder)/up")
    let file = try SubPath.open(path, in: folder)
    var (found, wanted) = (try file.status(), stat())
    #expect(lstat("\(folder)/\(expected)", &wanted) == 0)
    #expect(found.st_ino == wanted.st_ino)
    found = try file.status()
    #expect(found.st_mode & S_IFMT == S_IFDIR)
  }

  @Test(arguments: ["absolute", "above", "absolute/etc", "a/out", "loop", "../x"])
  func linksOutOfTheVolumeAreRefused(_ path: String) throws {
    let folder = TestFolder.folder()
    defer { TestFolder.remove(folder) }
    try FileManager.default.createDirectory(
      atPath: "\(folder)/a", withIntermediateDirectories: true)
    symlink("/", "\(folder)/absolute")
    symlink("..", "\(folder)/above")
    symlink("../../etc", "\(folder)/a/out")
    symlink("loop", "\(folder)/loop")
    #expect(throws: PodError.self) { try SubPath.open(path, in: folder) }
  }

  @Test func missingFoldersHaveTheVolumesMode() throws {
    let folder = TestFolder.folder()
    defer { TestFolder.remove(folder) }
    try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
    chmod(folder, 0o1777)
    _ = try SubPath.open("x/y", in: folder)
    #expect(
      VolumeTests.mode("\(folder)/x") == 0o1777 && VolumeTests.mode("\(folder)/x/y") == 0o1777)
  }

  @Test(
    arguments: [
      (["subPath": "a"], "a"), (["subPathExpr": "$(A)/$(B)"], "x/y"), ([:], nil),
      (["subPathExpr": "$$(A)"], "$(A)"),
    ] as [(JSONValue, String?)])
  func subpathsAreExpanded(_ mount: JSONValue, _ expected: String?) throws {
    #expect(try SubPath.path(of: mount, variables: ["A": "x", "B": "y"]) == expected)
  }

  @Test(arguments: ["$(EMPTY)/$(A)", "$(ROOT)", "$(UP)", "$(MISSING)", "a/../b"])
  func badSubpathsFailTheContainer(_ expression: String) {
    let variables = ["A": "x", "EMPTY": "", "ROOT": "/tmp", "UP": ".."]
    let error = #expect(throws: PodError.self) {
      try SubPath.path(of: ["subPathExpr": .string(expression)], variables: variables)
    }
    #expect(error?.reason == "CreateContainerConfigError")
  }

  @Test func textsOfContainersAreReadInTheVolumeOnly() throws {
    let folder = TestFolder.folder()
    defer { TestFolder.remove(folder) }
    try FileManager.default.createDirectory(
      atPath: "\(folder)/d", withIntermediateDirectories: true)
    try "text".write(toFile: "\(folder)/d/f", atomically: true, encoding: .utf8)
    symlink("d/f", "\(folder)/link")
    symlink("/etc/passwd", "\(folder)/out")
    mkfifo("\(folder)/fifo", 0o600)
    for name in ["d/f", "link"] {
      #expect(try SubPath.text(name, in: folder, atMost: 3) == "tex")
    }
    for name in ["out", "fifo", "d", "none/f"] {
      #expect(throws: FileProblem.self) { try SubPath.text(name, in: folder, atMost: 3) }
    }
    #expect(!FileManager.default.fileExists(atPath: "\(folder)/none"))
  }
}
