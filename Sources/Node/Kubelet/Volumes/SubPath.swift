import ContainerRuntime
import Glibc
import JSONDocument
import PodNetwork

/// A part of a volume that a container sees instead of all of it.
///
/// Links are followed inside the volume only: one that a container planted to lead out of it is an
/// error, also when it is planted while this runs.
enum SubPath {
  /// As many as the kernel follows in one path.
  private static let maximumLinks = 40

  /// Opens what `path` leads to below `volume`. Folders that are missing are made, with the volume's
  /// own mode, as upstream does.
  static func open(_ path: String, in volume: String) throws(PodError) -> OpenFile {
    do throws(FileProblem) {
      return try resolve(path, in: try OpenFile(path: volume), makesFolders: true)
    } catch {
      let reason =
        error.code == EXDEV
        ? "it resolves outside the volume" : String(cString: strerror(error.code))
      throw PodError("CreateContainerConfigError", "\"\(path)\": \(reason)")
    }
  }

  /// The text of a file that a container wrote, and may have made anything.
  static func text(_ path: String, in volume: String, atMost limit: Int) throws(FileProblem)
    -> String
  {
    let file = try resolve(path, in: try OpenFile(path: volume), makesFolders: false)
    guard try file.status().st_mode & S_IFMT == S_IFREG else {
      throw FileProblem(path, code: EINVAL)
    }
    let descriptor = Glibc.open(file.path, O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else { throw FileProblem(path) }
    defer { close(descriptor) }
    var bytes = [UInt8](repeating: 0, count: limit)
    let count = read(descriptor, &bytes, limit)
    guard count >= 0 else { throw FileProblem(path) }
    return String(decoding: bytes.prefix(count), as: UTF8.self)
  }

  private static func resolve(_ path: String, in volume: OpenFile, makesFolders: Bool)
    throws(FileProblem) -> OpenFile
  {
    func outside(_ name: String) -> FileProblem { FileProblem(name, code: EXDEV) }
    let mode = try volume.status().st_mode & 0o7777
    // The folders from the volume down to where it stands.
    var way = [volume]
    var rest = Array(path.split(separator: "/").map(String.init).reversed())
    var links = 0
    while let name = rest.popLast() {
      if name == "." { continue }
      if name == ".." {
        guard way.count > 1 else { throw outside(path) }
        way.removeLast()
        continue
      }
      let folder = way[way.count - 1]
      let next =
        makesFolders ? try child(name, of: folder, mode: mode) : try folder.child(name)
      guard try next.kind() == .link else {
        way.append(next)
        continue
      }
      links += 1
      guard links <= maximumLinks else { throw FileProblem(path, code: ELOOP) }
      let target = try next.linkTarget()
      guard !target.hasPrefix("/") else { throw outside(path) }
      rest += target.split(separator: "/").map(String.init).reversed()
    }
    return way[way.count - 1]
  }

  private static func child(_ name: String, of folder: OpenFile, mode: mode_t)
    throws(FileProblem) -> OpenFile
  {
    do throws(FileProblem) {
      return try folder.child(name)
    } catch {
      guard error.code == ENOENT else { throw error }
    }
    guard mkdirat(folder.descriptor, name, 0o700) == 0 || errno == EEXIST else {
      throw FileProblem(name)
    }
    let made = try folder.child(name)
    // Not by `mkdirat`, which the process's mask cuts.
    if try made.kind() == .directory { chmod(made.path, mode) }
    return made
  }

  /// Binds what `path` leads to onto `target`, which the runtime is given: nobody but the agent can
  /// change what is there.
  static func bind(_ path: String, in volume: String, to target: String) throws(PodError) {
    let source = try open(path, in: volume)
    do throws(FileProblem) {
      // What a container before this one had.
      guard MountTable.unmount(below: [target]) else { throw FileProblem(target, code: EBUSY) }
      rmdir(target)
      unlink(target)
      if try source.kind() == .directory {
        guard mkdir(target, 0o700) == 0 else { throw FileProblem(target) }
      } else {
        let file = Glibc.open(target, O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard file >= 0 else { throw FileProblem(target) }
        close(file)
      }
      guard mount(source.path, target, nil, UInt(MS_BIND | MS_REC), nil) == 0,
        // What is mounted at the origin later is seen, but nothing here changes anything there.
        mount(nil, target, nil, UInt(MS_SLAVE | MS_REC), nil) == 0
      else { throw FileProblem(target) }
    } catch {
      throw PodError("CreateContainerConfigError", "\"\(path)\": \(error)")
    }
  }

  /// The path that a mount asks for, with variables replaced; nil: the whole volume.
  static func path(of mount: JSONValue, variables: [String: String]) throws(PodError) -> String? {
    var path = mount["subPath"]?.stringValue ?? ""
    if let expression = mount["subPathExpr"]?.stringValue, !expression.isEmpty {
      var missing: Set<String> = []
      path = try VariableExpansion.expand(expression) { name in
        // An empty value would expose the parent directory.
        if variables[name]?.isEmpty != false { missing.insert(name) }
        return variables[name] ?? ""
      }
      guard missing.isEmpty else {
        let names = missing.sorted().joined(separator: ", ")
        throw PodError("CreateContainerConfigError", "missing value for \(names)")
      }
    }
    if path.isEmpty { return nil }
    guard !path.hasPrefix("/") else {
      throw PodError(
        "CreateContainerConfigError", "error SubPath `\(path)` must not be an absolute path")
    }
    guard !path.split(separator: "/").contains("..") else {
      throw PodError(
        "CreateContainerConfigError",
        "unable to provision SubPath `\(path)`: must not contain '..'")
    }
    return path
  }
}
