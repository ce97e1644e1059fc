import Crypto
import Foundation
import JSONDocument
import KubernetesCore
import SwiftASN1
import Testing
import X509

/// Minimal valid objects of the resources that have a status subresource.
enum SampleObjects {
  /// Returns the collection's URL path, in the default namespace if it has one.
  static func collection(_ info: ResourceInfo) -> String {
    (info.group.isEmpty ? "/api/" : "/apis/") + info.apiVersion
      + (info.namespaced ? "/namespaces/default/" : "/") + info.resource
  }

  /// Returns an object of the resource. Its name differs between API versions.
  static func object(_ info: ResourceInfo) throws -> JSONValue {
    let spec = try #require(specs[info.resource], "add a sample of \(info.resource)")
    var object: JSONValue = [
      "apiVersion": .string(info.apiVersion), "kind": .string(info.kind),
      "metadata": ["name": .string(names[info.resource] ?? "sample-\(info.version)")],
      "spec": try JSONValue(parsing: spec),
    ]
    if info.resource == "certificatesigningrequests" {
      let subject = try DistinguishedName { CommonName("sample") }
      object.set(try certificateRequest(subject), at: "spec", "request")
    }
    return object
  }

  /// Returns the `spec.request` of a CertificateSigningRequest for a subject.
  static func certificateRequest(_ subject: DistinguishedName) throws -> JSONValue {
    let request = try CertificateSigningRequest(
      version: .v1, subject: subject, privateKey: .init(P256.Signing.PrivateKey()),
      attributes: .init(), signatureAlgorithm: .ecdsaWithSHA256)
    return .string(Data(try request.serializeAsPEM().pemString.utf8).base64EncodedString())
  }

  /// Returns a namespaced CRD with a status subresource that accepts any content.
  static func crd(_ plural: String, group: String, kind: String, version: String = "v1") throws
    -> JSONValue
  {
    try JSONValue(
      parsing: """
        {"apiVersion":"apiextensions.k8s.io/v1","kind":"CustomResourceDefinition",
        "metadata":{"name":"\(plural).\(group)",
        "annotations":{"api-approved.kubernetes.io":"unapproved"}},
        "spec":\(crdSpec(plural, group: group, kind: kind, version: version))}
        """)
  }

  private static func crdSpec(_ plural: String, group: String, kind: String, version: String)
    -> String
  {
    """
    {"group":"\(group)","scope":"Namespaced","names":{"plural":"\(plural)","kind":"\(kind)"},
    "versions":[{"name":"\(version)","served":true,"storage":true,"subresources":{"status":{}},
    "schema":{"openAPIV3Schema":{"type":"object","x-kubernetes-preserve-unknown-fields":true}}}]}
    """
  }

  private static let names: [String: String] = [
    "apiservices": "v1.api.example.com", "customresourcedefinitions": "samples.example.com",
  ]
  private static let pod = #"{"containers":[{"name":"c","image":"i"}]}"#
  private static let template = #"{"metadata":{"labels":{"a":"b"}},"spec":\#(pod)}"#
  private static let workload = #"{"selector":{"matchLabels":{"a":"b"}},"template":\#(template)}"#
  private static let job =
    #"{"template":{"spec":{"restartPolicy":"Never","containers":[{"name":"c","image":"i"}]}}}"#

  private static let specs: [String: String] = [
    "namespaces": "{}", "nodes": "{}", "pods": pod, "jobs": job, "daemonsets": workload,
    "deployments": workload, "replicasets": workload, "statefulsets": workload,
    "replicationcontrollers": #"{"selector":{"a":"b"},"template":\#(template)}"#,
    "cronjobs": #"{"schedule":"* * * * *","jobTemplate":{"spec":\#(job)}}"#,
    "persistentvolumeclaims":
      #"{"accessModes":["ReadWriteOnce"],"resources":{"requests":{"storage":"1Gi"}}}"#,
    "persistentvolumes":
      #"{"accessModes":["ReadWriteOnce"],"capacity":{"storage":"1Gi"},"hostPath":{"path":"/x"}}"#,
    "resourcequotas": #"{"hard":{"count/others.example.com":"1"}}"#,
    "services": #"{"ports":[{"port":80}]}"#,
    "apiservices":
      #"{"group":"api.example.com","version":"v1","groupPriorityMinimum":9,"versionPriority":1}"#,
    "horizontalpodautoscalers":
      #"{"scaleTargetRef":{"apiVersion":"apps/v1","kind":"Deployment","name":"x"},"maxReplicas":3}"#,
    "certificatesigningrequests": #"{"signerName":"example.com/s","usages":["client auth"]}"#,
    "ingresses": #"{"defaultBackend":{"service":{"name":"s","port":{"number":80}}}}"#,
    "servicecidrs": #"{"cidrs":["10.200.0.0/24"]}"#,
    "poddisruptionbudgets": #"{"minAvailable":1}"#,
    "podgroups": #"{"schedulingPolicy":{"basic":{}}}"#,
    "workloads": #"{"podGroupTemplates":[{"name":"t","schedulingPolicy":{"basic":{}}}]}"#,
    "volumeattachments":
      #"{"attacher":"a.example.com","nodeName":"n","source":{"persistentVolumeName":"p"}}"#,
    "validatingadmissionpolicies": """
    {"validations":[{"expression":"true"}],"matchConstraints":{"resourceRules":[
    {"apiGroups":[""],"apiVersions":["v1"],"operations":["CREATE"],"resources":["configmaps"]}]}}
    """,
    "customresourcedefinitions": crdSpec(
      "samples", group: "example.com", kind: "Sample", version: "v1"),
    "resourceclaims":
      #"{"devices":{"requests":[{"name":"r","exactly":{"deviceClassName":"c"}}]}}"#,
    "flowschemas": #"{"priorityLevelConfiguration":{"name":"global-default"}}"#,
    "prioritylevelconfigurations":
      #"{"type":"Limited","limited":{"limitResponse":{"type":"Reject"}}}"#,
    "widgets": #"{"size":1}"#,
  ]
}
