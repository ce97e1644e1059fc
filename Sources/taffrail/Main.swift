import CBuildCommit
import Commands
import ConnectionSupport
import Glibc

/// Prepares the process, and runs its command line.
@main
enum Main {
  static func main() async {
    // The Swift runtime reads the arguments from /proc. Without them, every command would print
    // the help and succeed.
    guard !CommandLine.arguments.isEmpty else {
      let message = "Error: cannot read the command line; mount /proc\n"
      write(STDERR_FILENO, message, message.utf8.count)
      exit(1)
    }
    let arguments = ProcessName.adopt(CommandLine.arguments)
    MemoryAllocator.tune(arguments)
    OpenFileLimit.raise()
    // Write access to a data directory lets a user add manifests, or replace an executable.
    umask(umask(0o022) | 0o022)
    ExecutableBuild.current = ExecutableBuild(
      commit: String(cString: taffrail_build_commit()), isOptimized: taffrail_build_is_optimized())
    await Taffrail.run(Array(arguments.dropFirst()))
  }
}
