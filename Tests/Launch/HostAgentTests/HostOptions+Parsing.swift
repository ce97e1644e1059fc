import ArgumentParser
import HostAgent

extension HostOptions {
  /// Parses the common options of `init` and `join`.
  init(_ arguments: String...) throws {
    try self.init(HostArguments.parse(arguments), NodeArguments.parse([]))
  }
}
