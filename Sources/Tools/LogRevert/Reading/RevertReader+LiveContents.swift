import JSONDocument
import KubernetesClient
import KubernetesCore
import LogHistory

/// The part of a namespace's or CRD's contents that only the live cluster shows.
struct UnloggedContents: Sendable {
  /// Such as the objects of an aggregated API, or of a namespace that is not recorded.
  var objects: [ObjectReference] = []
  /// The resources and APIs whose list or discovery failed.
  var unreadable: [String] = []
}

extension RevertReader {
  /// Asks the cluster for the contents of each namespace and CRD that the plan would delete.
  func addUnloggedContents(to input: inout RevertInput) async throws {
    let containers = input.subjects.filter {
      $0.reference.isContainer && $0.target == nil && $0.current?.meta.isBeingDeleted == false
    }.map(\.reference)
    guard !containers.isEmpty else { return }
    let known = Set((input.subjects + input.contents).map(\.reference))
    let (served, failed) = try await deletableResources()
    for container in containers {
      let name = container.name ?? ""
      let namespace = container.resource == "namespaces" ? name : nil
      var found = UnloggedContents()
      found.unreadable = failed.filter { version in
        namespace != nil || name.drop { $0 != "." }.dropFirst() == version.prefix { $0 != "/" }
      }
      for entry in served
      where namespace == nil ? entry.resource.description == name : entry.isNamespaced {
        do {
          found.objects += try await objects(of: entry.resource, in: namespace)
            .filter { !known.contains($0) }
        } catch is APIStatus {
          found.unreadable.append(entry.resource.description)
        }
      }
      input.unloggedContents[container] = found
    }
  }

  /// Lists the objects that no controller produces again.
  private func objects(of resource: GroupVersionResource, in namespace: String?) async throws
    -> [ObjectReference]
  {
    try await client.list(resource, namespace: namespace, options: ListOptions()).items.compactMap {
      let reference = ObjectReference(
        resource: resource.description,
        namespace: $0.meta.namespace.isEmpty ? namespace : $0.meta.namespace, name: $0.meta.name)
      let subject = RevertSubject(
        reference: reference, scope: .allChanges, target: nil, current: $0)
      return Regeneration.covers(subject) ? nil : reference
    }
  }

  /// Returns one version of each resource but Events, and the API versions that did not respond.
  private func deletableResources() async throws
    -> (served: [ServedResources.Entry], failed: [String])
  {
    let groups = try await client.read(path: "/apis")["groups"]?.arrayValue ?? []
    let versions = groups.flatMap { $0["versions"]?.arrayValue ?? [] }
      .compactMap { $0["groupVersion"]?.stringValue }
    var seen: Set<String> = ["events", "events.events.k8s.io"]
    var (served, failed): ([ServedResources.Entry], [String]) = ([], [])
    for version in ["v1"] + versions {
      do {
        served += try await ServedResources(apiVersion: version, client: client).resources.filter {
          $0.isDeletable && seen.insert($0.resource.description).inserted
        }
      } catch is APIStatus {
        failed.append(version)
      }
    }
    return (served, failed)
  }
}
