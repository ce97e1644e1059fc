import JSONDocument
import KubernetesRules
import Testing

/// Specifications of pods, and what a kube-apiserver refuses of them: reasons, and fields below `spec`.
///
/// A specification without containers has one of an image, with what `container` says; `metadata` is the
/// pod's.
@Suite struct PodRuleTests {
  struct Case: Sendable, CustomTestStringConvertible {
    var text: String
    var causes: [String]

    var testDescription: String { text }

    static func parse(_ table: String) -> [Case] {
      table.split(separator: "\n\n").map { entry in
        let lines = entry.split(separator: "\n")
        let causes = lines.filter { $0.hasPrefix("→ ") }.map { $0.dropFirst(2) }.joined()
        return Case(
          text: lines.filter { !$0.hasPrefix("→ ") }.joined(),
          causes: causes == "valid"
            ? [] : causes.split(separator: ";").map { String($0.drop { $0 == " " }) })
      }
    }
  }

  static func pod(_ text: String) throws -> JSONValue {
    var spec = try JSONValue(parsing: text)
    var metadata = spec["metadata"] ?? [:]
    metadata["name"] = "p"
    metadata["namespace"] = "n"
    if spec["containers"] == nil {
      let container: JSONValue = ["name": "c", "image": "x:1"]
      spec["containers"] = [MergePatch.apply(spec["container"] ?? [:], to: container)]
    }
    for key in ["metadata", "container"] { spec[key] = nil }
    return try kept(JSONValue.object(["metadata": metadata, "spec": spec]).text, "Pod")
  }

  @Test(arguments: Case.parse(containers) + Case.parse(volumes) + Case.parse(others))
  func creation(_ test: Case) throws {
    let errors = Validation.create(
      try Self.pod(test.text), resource: try info("Pod"), allowsPrivileged: false)
    let causes = errors.map { error in
      let field = error.field.hasPrefix("spec.") ? error.field.dropFirst(5) : error.field[...]
      return "\(error.type.rawValue.dropFirst("FieldValue".count)) \(field)"
    }
    #expect(Set(causes).sorted() == test.causes.sorted())
  }

  static let others = #"""
    {"ephemeralContainers":[{"name":"d","image":"x"}]}
    → Forbidden ephemeralContainers

    {"os":{"name":""}}
    → Required os.name

    {"os":{"name":"x"}}
    → NotSupported os

    {"resources":{"limits":{"cpu":"1","ephemeral-storage":"1","example.com/x":"1",
    "hugepages-2Mi":"2Mi"},"requests":{"cpu":"2"},"claims":[{"name":"a"}]}}
    → Forbidden resources.claims; Invalid resources.requests; NotFound resources.claims[0];
    → NotSupported resources.limits[ephemeral-storage]; NotSupported resources.limits[example.com/x]

    {"resources":{"limits":{"cpu":"-1"}}}
    → Invalid resources.limits[cpu]; Invalid resources.requests[cpu]

    {"resources":{}}
    → valid

    {"dnsPolicy":"None","dnsConfig":{}}
    → Required dnsConfig.nameservers

    {"dnsConfig":{"searches":["_a.b","a_","_","__a","a.",".",""],"options":[{"name":""}],
    "nameservers":["1.1.1.01","::ffff:1.2.3.4"]}}
    → Invalid dnsConfig.nameservers[0]; Invalid dnsConfig.nameservers[1];
    → Invalid dnsConfig.searches[1]; Invalid dnsConfig.searches[2]; Invalid dnsConfig.searches[3];
    → Invalid dnsConfig.searches[6]; Required dnsConfig.options[0]

    {"hostnameOverride":""}
    → Invalid hostnameOverride

    {"hostnameOverride":"A_aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa",
    "hostNetwork":true,"setHostnameAsFQDN":true}
    → Forbidden hostnameOverride; Invalid hostnameOverride; TooLong hostnameOverride

    {"activeDeadlineSeconds":0,"terminationGracePeriodSeconds":-5}
    → Invalid activeDeadlineSeconds

    {"hostAliases":[{"ip":"","hostnames":["A_"]},{"ip":"1.2.3.04"}]}
    → Invalid hostAliases[0].hostnames[0]; Invalid hostAliases[0].ip; Invalid hostAliases[1].ip

    {"readinessGates":[{"conditionType":"a b"}],"schedulingGates":[{"name":""},{"name":"a"},
    {"name":"a"}],"nodeName":"x"}
    → Duplicate schedulingGates[2]; Forbidden nodeName; Invalid readinessGates[0].conditionType;
    → Invalid schedulingGates[0]

    {"tolerations":[{"key":"a","operator":"Exists","value":"b"},{"operator":"Exists","value":"b"},
    {"value":"a b"},{"key":"a","operator":"Lt","value":"x"},{"key":"a b","effect":"x",
    "tolerationSeconds":1}]}
    → Invalid tolerations[0].operator; Invalid tolerations[1].operator;
    → Invalid tolerations[2].operator; Invalid tolerations[4].effect; Invalid tolerations[4].key;
    → NotSupported tolerations[3].operator; NotSupported tolerations[4].effect

    {"topologySpreadConstraints":[{"maxSkew":0,"topologyKey":"","whenUnsatisfiable":"","minDomains":0,
    "matchLabelKeys":["a b"],"labelSelector":{"matchLabels":{"a b":"c"}}},{"maxSkew":0,
    "topologyKey":"","whenUnsatisfiable":"","nodeAffinityPolicy":""}]}
    → Duplicate topologySpreadConstraints[0].{topologyKey, whenUnsatisfiable};
    → Invalid topologySpreadConstraints[0].labelSelector.matchLabels;
    → Invalid topologySpreadConstraints[0].matchLabelKeys[0];
    → Invalid topologySpreadConstraints[0].maxSkew; Invalid topologySpreadConstraints[0].minDomains;
    → Invalid topologySpreadConstraints[1].maxSkew;
    → NotSupported topologySpreadConstraints[0].whenUnsatisfiable;
    → NotSupported topologySpreadConstraints[1].nodeAffinityPolicy;
    → NotSupported topologySpreadConstraints[1].whenUnsatisfiable;
    → Required topologySpreadConstraints[0].topologyKey;
    → Required topologySpreadConstraints[1].topologyKey

    {"hostNetwork":true,"hostIPC":true,"securityContext":{"sysctls":[{"name":"net.core.somaxconn",
    "value":"1"},{"name":"kernel.shm_rmid_forced","value":"1"},{"name":"fs.mqueue.x","value":"1"},
    {"name":"","value":"1"},{"name":"A","value":"1"},{"name":"net/a","value":"1"}]}}
    → Invalid securityContext.sysctls[0].name; Invalid securityContext.sysctls[1].name;
    → Invalid securityContext.sysctls[2].name; Invalid securityContext.sysctls[4].name;
    → Invalid securityContext.sysctls[5].name; Required securityContext.sysctls[3].name

    {"serviceAccountName":"A_","nodeName":"A_","hostname":"a.b","subdomain":"a.b",
    "schedulerName":"A_"}
    → Invalid hostname; Invalid nodeName; Invalid serviceAccountName; Invalid subdomain

    {"nodeSelector":{"a b":"c","a":"b c"}}
    → Invalid nodeSelector

    {"securityContext":{"runAsUser":-1,"runAsGroup":3000000000,"fsGroup":-1,"supplementalGroups":[-1,
    1],"fsGroupChangePolicy":"","seccompProfile":{"type":"Localhost","localhostProfile":"../x"},
    "appArmorProfile":{"type":"RuntimeDefault","localhostProfile":"x"},"seLinuxChangePolicy":"",
    "supplementalGroupsPolicy":"","windowsOptions":{"runAsUserName":""}}}
    → Invalid securityContext.appArmorProfile.localhostProfile; Invalid securityContext.fsGroup;
    → Invalid securityContext.runAsGroup; Invalid securityContext.runAsUser;
    → Invalid securityContext.seccompProfile.localhostProfile;
    → Invalid securityContext.supplementalGroups[0];
    → Invalid securityContext.windowsOptions.runAsUserName;
    → NotSupported securityContext.fsGroupChangePolicy;
    → NotSupported securityContext.seLinuxChangePolicy;
    → NotSupported securityContext.supplementalGroupsPolicy
    """#
}
