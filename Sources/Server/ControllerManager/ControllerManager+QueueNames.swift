extension ControllerManager {
  /// kube-controller-manager's names of work queues, by controller, where the two differ.
  public static let queueNames: [String: String] = [
    "bootstrapsigner": "bootstrap_signer_queue",
    "clusterroleaggregation": "ClusterRoleAggregator",
    "endpoints": "endpoint",
    "endpointslice": "endpoint_slice",
    "endpointslicemirroring": "endpoint_slice_mirroring",
    "ephemeral-volume": "ephemeral_volume",
    "garbagecollector": "garbage_collector_attempt_to_delete",
    "loadbalancer": "service",
    "nodeipam": "cidrallocator_node",
    "nodelifecycle": "node_lifecycle_controller",
    "persistentvolume-binder": "claims",
    "replicationcontroller": "replicationmanager",
    "resourceclaim": "resource_claim",
    "resourcequota": "resourcequota_primary",
    "rootca": "root_ca_cert_publisher",
    "servicecidr": "ipaddresses",
    "serviceaccount-token": "serviceaccount_tokens_service",
    "storageprotection": "pvcprotection",
    "ttl": "ttlcontroller",
    "ttlafterfinished": "ttl_jobs_to_delete",
    "volume-expand": "volume_expand",
  ]
}
