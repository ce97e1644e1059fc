apiVersion: v1
kind: Namespace
metadata: {name: kinds}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: one, namespace: kinds}
data: {key: value}
---
apiVersion: v1
kind: Secret
metadata: {name: one, namespace: kinds}
stringData: {password: secret}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: one, namespace: kinds}
---
apiVersion: v1
kind: Endpoints
metadata: {name: one, namespace: kinds}
subsets:
- addresses: [{ip: 192.0.2.1}]
  ports: [{name: http, port: 80}]
---
apiVersion: v1
kind: Event
metadata: {name: one, namespace: kinds}
involvedObject: {kind: Pod, name: one, namespace: kinds}
reason: Tour
message: told by the tour
type: Normal
---
apiVersion: v1
kind: LimitRange
metadata: {name: one, namespace: kinds}
spec:
  limits:
  - type: Container
    max: {cpu: "2"}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: one}
spec:
  capacity: {storage: 1Gi}
  accessModes: [ReadWriteOnce]
  persistentVolumeReclaimPolicy: Retain
  hostPath: {path: /tmp/one}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: one, namespace: kinds}
spec:
  accessModes: [ReadWriteOnce]
  storageClassName: ""
  resources: {requests: {storage: 1Gi}}
---
apiVersion: v1
kind: Pod
metadata: {name: one, namespace: kinds, labels: {app: one}}
spec:
  serviceAccountName: one
  containers:
  - name: main
    image: busybox
---
apiVersion: v1
kind: PodTemplate
metadata: {name: one, namespace: kinds}
template:
  metadata: {labels: {app: one}}
  spec:
    containers:
    - name: main
      image: busybox
---
apiVersion: v1
kind: ReplicationController
metadata: {name: one, namespace: kinds}
spec:
  replicas: 1
  selector: {app: one}
  template:
    metadata: {labels: {app: one}}
    spec:
      containers:
      - name: main
        image: busybox
---
apiVersion: v1
kind: ResourceQuota
metadata: {name: one, namespace: kinds}
spec: {hard: {configmaps: "100"}}
---
apiVersion: v1
kind: Service
metadata: {name: one, namespace: kinds}
spec:
  clusterIP: None
  selector: {app: one}
  ports: [{name: http, port: 80}]
---
apiVersion: v1
kind: Node
metadata: {name: one}
---
apiVersion: apps/v1
kind: ControllerRevision
metadata: {name: one, namespace: kinds}
revision: 1
data: {a: 1}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: one, namespace: kinds}
spec:
  selector: {matchLabels: {app: one}}
  template:
    metadata: {labels: {app: one}}
    spec:
      containers:
      - name: main
        image: busybox
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: one, namespace: kinds}
spec:
  selector: {matchLabels: {app: one}}
  template:
    metadata: {labels: {app: one}}
    spec:
      containers:
      - name: main
        image: busybox
---
apiVersion: apps/v1
kind: ReplicaSet
metadata: {name: one, namespace: kinds}
spec:
  selector: {matchLabels: {app: one}}
  template:
    metadata: {labels: {app: one}}
    spec:
      containers:
      - name: main
        image: busybox
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: one, namespace: kinds}
spec:
  serviceName: one
  selector: {matchLabels: {app: one}}
  template:
    metadata: {labels: {app: one}}
    spec:
      containers:
      - name: main
        image: busybox
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: one, namespace: kinds}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: one}
  minReplicas: 1
  maxReplicas: 3
  metrics:
  - type: Resource
    resource: {name: cpu, target: {type: Utilization, averageUtilization: 50}}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: one, namespace: kinds}
spec:
  schedule: "0 * * * *"
  jobTemplate:
    spec:
      template:
        spec:
          restartPolicy: Never
          containers:
          - name: main
            image: busybox
---
apiVersion: batch/v1
kind: Job
metadata: {name: one, namespace: kinds}
spec:
  template:
    spec:
      restartPolicy: Never
      containers:
      - name: main
        image: busybox
---
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata: {name: one, namespace: kinds}
spec: {holderIdentity: me}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: one, namespace: kinds, labels: {kubernetes.io/service-name: one}}
addressType: IPv4
endpoints:
- addresses: [192.0.2.1]
ports: [{name: http, port: 80}]
---
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: PriorityLevelConfiguration
metadata: {name: one}
spec:
  type: Limited
  limited:
    nominalConcurrencyShares: 5
    limitResponse: {type: Reject}
---
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: FlowSchema
metadata: {name: one}
spec:
  priorityLevelConfiguration: {name: one}
  matchingPrecedence: 100
  rules:
  - subjects: [{kind: User, user: {name: one}}]
    resourceRules: [{verbs: ["*"], apiGroups: ["*"], resources: ["*"], namespaces: ["*"]}]
---
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata: {name: one}
spec: {controller: example.com/one}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: one, namespace: kinds}
spec:
  ingressClassName: one
  rules:
  - host: one.example
    http:
      paths:
      - path: /
        pathType: Prefix
        backend: {service: {name: one, port: {name: http}}}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: one, namespace: kinds}
spec:
  podSelector: {matchLabels: {app: one}}
  policyTypes: [Ingress]
---
apiVersion: node.k8s.io/v1
kind: RuntimeClass
metadata: {name: one}
handler: runc
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: one, namespace: kinds}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: one}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: one}
rules: [{apiGroups: [""], resources: [pods], verbs: [get]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: one}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: one}
subjects: [{apiGroup: rbac.authorization.k8s.io, kind: User, name: jane}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: one, namespace: kinds}
rules: [{apiGroups: [""], resources: [pods], verbs: [get]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: one, namespace: kinds}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: one}
subjects: [{kind: ServiceAccount, name: one, namespace: kinds}]
---
apiVersion: resource.k8s.io/v1
kind: DeviceClass
metadata: {name: one.example.com}
spec: {}
---
apiVersion: resource.k8s.io/v1
kind: ResourceClaim
metadata: {name: one, namespace: kinds}
spec:
  devices:
    requests:
    - name: gpu
      exactly: {deviceClassName: one.example.com}
---
apiVersion: resource.k8s.io/v1
kind: ResourceClaimTemplate
metadata: {name: one, namespace: kinds}
spec:
  spec:
    devices:
      requests:
      - name: gpu
        exactly: {deviceClassName: one.example.com}
---
apiVersion: resource.k8s.io/v1
kind: ResourceSlice
metadata: {name: one}
spec:
  driver: one.example.com
  nodeName: one
  pool: {name: one, generation: 1, resourceSliceCount: 1}
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: one}
value: 10
---
apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata: {name: one.example.com}
spec: {attachRequired: false}
---
apiVersion: storage.k8s.io/v1
kind: CSINode
metadata: {name: one}
spec: {drivers: []}
---
apiVersion: storage.k8s.io/v1
kind: CSIStorageCapacity
metadata: {name: one, namespace: kinds}
storageClassName: one
capacity: 1Gi
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: one}
provisioner: one.example.com
---
apiVersion: storage.k8s.io/v1
kind: VolumeAttachment
metadata: {name: one}
spec:
  attacher: one.example.com
  nodeName: one
  source: {persistentVolumeName: one}
---
apiVersion: storage.k8s.io/v1
kind: VolumeAttributesClass
metadata: {name: one}
driverName: one.example.com
parameters: {iops: "100"}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: one}
webhooks: []
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: one}
webhooks: []
---
apiVersion: networking.k8s.io/v1
kind: ServiceCIDR
metadata: {name: one}
spec: {cidrs: [198.51.100.0/24]}
---
apiVersion: networking.k8s.io/v1
kind: IPAddress
metadata: {name: 198.51.100.9}
spec: {parentRef: {resource: services, namespace: kinds, name: one}}
