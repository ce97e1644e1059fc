import KubernetesCore
import KubernetesRules
import KubernetesSchema
import Synchronization

/// An ordered list of admission plugins, resolved to the plugins that handle each target.
///
/// Built-in resources are resolved at start, and a custom resource on its first write.
package final class AdmissionChain: Sendable {
  /// The plugins that handle one target, by phase and in list order.
  package struct Phases: Sendable {
    package var mutating: [any MutatingAdmission] = []
    package var dynamic: [any DynamicMutatingAdmission] = []
    package var validating: [any ValidatingAdmission] = []
    package var transactional: [any TransactionalAdmission] = []
  }

  /// The enabled plugins of one stage.
  private struct Stage: Sendable {
    let wrapper: (any AdmissionWrapper)?
    let plugins: Phases
  }

  /// The targets of one resource and, at the same indexes, their plugins. The arrays are separate so
  /// that a search copies no plugin list.
  private struct Routes: Sendable {
    let targets: [(operation: AdmissionTarget.Operation, subresource: String)]
    let phases: [Phases]
  }

  /// The limit of cached custom targets. Reaching it empties the cache.
  private static let maximumCustomTargets: Int = 4096

  private let stages: [Stage]
  /// Routes by `groupResource`.
  private let builtIn: [String: Routes]
  private let custom: Mutex<[AdmissionTarget: Phases]> = Mutex([:])

  /// Creates a chain of `list` without the plugins named in `disabled`.
  package init(_ list: [any AdmissionStage], disabled: Set<String> = []) {
    let stages = list.map { stage in
      let plugins = Self.plugins(in: [stage]).filter { !disabled.contains($0.name) }
      return Stage(
        wrapper: stage as? any AdmissionWrapper,
        plugins: Phases(
          mutating: plugins.compactMap { $0 as? any MutatingAdmission },
          dynamic: plugins.compactMap { $0 as? any DynamicMutatingAdmission },
          validating: plugins.compactMap { $0 as? any ValidatingAdmission },
          transactional: plugins.compactMap { $0 as? any TransactionalAdmission }))
    }
    var builtIn: [String: Routes] = [:]
    for info in Catalogue.shared.resources where builtIn[info.groupResource] == nil {
      let targets = Self.targets(of: info)
      builtIn[info.groupResource] = Routes(
        targets: targets.map { ($0.operation, $0.subresource) },
        phases: targets.map { Self.resolve($0, stages) })
    }
    self.stages = stages
    self.builtIn = builtIn
  }

  /// Returns the plugins of a list in order, with each wrapper replaced by its members.
  package static func plugins(in list: [any AdmissionStage]) -> [any AdmissionPlugin] {
    list.flatMap { stage -> [any AdmissionPlugin] in
      if let wrapper = stage as? any AdmissionWrapper { return wrapper.members }
      return (stage as? any AdmissionPlugin).map { [$0] } ?? []
    }
  }

  /// Returns the plugins that handle an operation on a resource.
  package func phases(
    _ operation: AdmissionTarget.Operation, _ info: ResourceInfo, subresource: String = ""
  ) -> Phases {
    if info.custom == nil, let routes = builtIn[info.groupResource],
      let index = routes.targets.firstIndex(where: {
        $0.operation == operation && $0.subresource == subresource
      })
    {
      return routes.phases[index]
    }
    let target = AdmissionTarget(operation, info, subresource: subresource)
    return custom.withLock { custom in
      if let phases = custom[target] { return phases }
      if custom.count >= Self.maximumCustomTargets { custom = [:] }
      let phases = Self.resolve(target, stages)
      custom[target] = phases
      return phases
    }
  }

  private static func targets(of info: ResourceInfo) -> [AdmissionTarget] {
    [.create, .update, .delete].map { AdmissionTarget($0, info) }
      + info.subresources.flatMap { subresource in
        [.update, .create, .connect].map {
          AdmissionTarget($0, info, subresource: subresource.name)
        }
      }
  }

  private static func resolve(_ target: AdmissionTarget, _ stages: [Stage]) -> Phases {
    var phases = Phases()
    for stage in stages {
      let mutators = stage.plugins.mutating.filter { $0.mutates(target) }
      phases.mutating += stage.wrapper?.wrap(mutators, for: target) ?? mutators
      phases.dynamic += stage.plugins.dynamic.filter { $0.mutates(target) }
      phases.validating += stage.plugins.validating.filter { $0.validates(target) }
      phases.transactional += stage.plugins.transactional.filter { $0.joinsTransaction(target) }
    }
    return phases
  }
}
