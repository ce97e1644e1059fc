// swift-format-ignore-file

extension HeldForm {
  /// The members of upstream's own types, in the order of their declarations. A name in the API that is
  /// not the same but for capitals stands behind a colon. What is missing is written as zero, or as null
  /// with a `*`; an object as null, or with a `=` as one without members. The members of an object with a
  /// `+` stand in its place. Small names are left out where they have nothing to say, but for those with a
  /// `=`.
  static let declarations = """
    %io.k8s.api.core.v1
    AWSElasticBlockStoreVolumeSource VolumeID FSType Partition ReadOnly
    Affinity NodeAffinity PodAffinity PodAntiAffinity
    AppArmorProfile Type LocalhostProfile*
    AzureDiskVolumeSource DiskName DataDiskURI:diskURI CachingMode FSType ReadOnly Kind
    AzureFilePersistentVolumeSource SecretName ShareName ReadOnly SecretNamespace*
    AzureFileVolumeSource SecretName ShareName ReadOnly
    CSIPersistentVolumeSource Driver VolumeHandle ReadOnly FSType VolumeAttributes ControllerPublishSecretRef NodeStageSecretRef NodePublishSecretRef ControllerExpandSecretRef NodeExpandSecretRef
    CSIVolumeSource Driver ReadOnly* FSType* VolumeAttributes NodePublishSecretRef
    Capabilities Add Drop
    CephFSPersistentVolumeSource Monitors Path User SecretFile SecretRef ReadOnly
    CephFSVolumeSource Monitors Path User SecretFile SecretRef ReadOnly
    CinderPersistentVolumeSource VolumeID FSType ReadOnly SecretRef
    CinderVolumeSource VolumeID FSType ReadOnly SecretRef
    ClusterTrustBundleProjection Name* SignerName* LabelSelector Optional* Path
    ConfigMapEnvSource Name Optional*
    ConfigMapKeySelector Name Key Optional*
    ConfigMapProjection Name Items Optional*
    ConfigMapVolumeSource Name Items DefaultMode* Optional*
    Container Name Image Command Args WorkingDir Ports EnvFrom Env Resources= ResizePolicy RestartPolicy* RestartPolicyRules VolumeMounts VolumeDevices LivenessProbe ReadinessProbe StartupProbe Lifecycle TerminationMessagePath TerminationMessagePolicy ImagePullPolicy SecurityContext Stdin StdinOnce TTY
    ContainerPort Name HostPort ContainerPort Protocol HostIP
    ContainerResizePolicy ResourceName RestartPolicy
    ContainerRestartRule Action ExitCodes
    ContainerRestartRuleOnExitCodes Operator Values
    DownwardAPIProjection Items
    DownwardAPIVolumeFile Path FieldRef ResourceFieldRef Mode*
    DownwardAPIVolumeSource Items DefaultMode*
    EmptyDirVolumeSource Medium SizeLimit*
    EnvFromSource Prefix ConfigMapRef SecretRef
    EnvVar Name Value ValueFrom
    EnvVarSource FieldRef ResourceFieldRef ConfigMapKeyRef SecretKeyRef FileKeyRef
    EphemeralContainer Name Image Command Args WorkingDir Ports EnvFrom Env Resources= ResizePolicy RestartPolicy* RestartPolicyRules VolumeMounts VolumeDevices LivenessProbe ReadinessProbe StartupProbe Lifecycle TerminationMessagePath TerminationMessagePolicy ImagePullPolicy SecurityContext Stdin StdinOnce TTY TargetContainerName
    EphemeralVolumeSource VolumeClaimTemplate
    EventSource Component Host
    ExecAction Command
    FCVolumeSource TargetWWNs Lun* FSType ReadOnly WWIDs
    FileKeySelector VolumeName Path Key Optional*
    FlexPersistentVolumeSource Driver FSType SecretRef ReadOnly Options
    FlexVolumeSource Driver FSType SecretRef ReadOnly Options
    FlockerVolumeSource DatasetName DatasetUUID
    GCEPersistentDiskVolumeSource PDName FSType Partition ReadOnly
    GRPCAction Port Service
    GitRepoVolumeSource Repository Revision Directory
    GlusterfsPersistentVolumeSource EndpointsName:endpoints Path ReadOnly EndpointsNamespace*
    GlusterfsVolumeSource EndpointsName:endpoints Path ReadOnly
    HTTPGetAction Path Port Host Scheme HTTPHeaders
    HTTPHeader Name Value
    HostAlias IP Hostnames
    HostIP IP
    HostPathVolumeSource Path Type*
    ISCSIPersistentVolumeSource TargetPortal IQN Lun ISCSIInterface FSType ReadOnly Portals DiscoveryCHAPAuth:chapAuthDiscovery SessionCHAPAuth:chapAuthSession SecretRef InitiatorName*
    ISCSIVolumeSource TargetPortal IQN Lun ISCSIInterface FSType ReadOnly Portals DiscoveryCHAPAuth:chapAuthDiscovery SessionCHAPAuth:chapAuthSession SecretRef InitiatorName*
    ImageVolumeSource Reference PullPolicy
    KeyToPath Key Path Mode*
    Lifecycle PostStart PreStop StopSignal*
    LifecycleHandler Exec HTTPGet TCPSocket Sleep
    LocalObjectReference Name
    LocalVolumeSource Path FSType*
    NFSVolumeSource Server Path ReadOnly
    NodeAddress Type Address
    NodeAffinity RequiredDuringSchedulingIgnoredDuringExecution PreferredDuringSchedulingIgnoredDuringExecution
    NodeSelector NodeSelectorTerms
    NodeSelectorRequirement Key Operator Values
    NodeSelectorTerm MatchExpressions MatchFields
    ObjectFieldSelector APIVersion FieldPath
    ObjectReference Kind Namespace Name UID APIVersion ResourceVersion FieldPath
    PersistentVolumeClaimSpec AccessModes Selector Resources= VolumeName StorageClassName* VolumeMode DataSource DataSourceRef VolumeAttributesClassName*
    PersistentVolumeClaimTemplate Metadata+ Spec=
    PersistentVolumeClaimVolumeSource ClaimName ReadOnly
    PersistentVolumeSpec GCEPersistentDisk AWSElasticBlockStore HostPath Glusterfs NFS RBD Quobyte ISCSI FlexVolume Cinder CephFS FC Flocker AzureFile VsphereVolume AzureDisk PhotonPersistentDisk PortworxVolume ScaleIO Local StorageOS CSI
    PhotonPersistentDiskVolumeSource PdID FSType
    PodAffinity RequiredDuringSchedulingIgnoredDuringExecution PreferredDuringSchedulingIgnoredDuringExecution
    PodAffinityTerm LabelSelector Namespaces TopologyKey NamespaceSelector MatchLabelKeys MismatchLabelKeys
    PodAntiAffinity RequiredDuringSchedulingIgnoredDuringExecution PreferredDuringSchedulingIgnoredDuringExecution
    PodDNSConfig Nameservers Searches Options
    PodDNSConfigOption Name Value*
    PodIP IP
    PodOS Name
    PodReadinessGate ConditionType
    PodResourceClaim Name ResourceClaimName* ResourceClaimTemplateName*
    PodSchedulingGate Name
    PodSecurityContext HostNetwork:hostNetwork HostPID:hostPID HostIPC:hostIPC ShareProcessNamespace:shareProcessNamespace HostUsers:hostUsers SELinuxOptions WindowsOptions RunAsUser* RunAsGroup* RunAsNonRoot* SupplementalGroups SupplementalGroupsPolicy* FSGroup* FSGroupChangePolicy* Sysctls SeccompProfile AppArmorProfile SELinuxChangePolicy*
    PodSpec Volumes InitContainers Containers EphemeralContainers RestartPolicy TerminationGracePeriodSeconds* ActiveDeadlineSeconds* DNSPolicy NodeSelector ServiceAccountName AutomountServiceAccountToken* NodeName SecurityContext ImagePullSecrets Hostname Subdomain SetHostnameAsFQDN* Affinity SchedulerName Tolerations HostAliases PriorityClassName Priority* PreemptionPolicy* DNSConfig ReadinessGates RuntimeClassName* Overhead EnableServiceLinks* TopologySpreadConstraints OS SchedulingGates ResourceClaims Resources HostnameOverride* SchedulingGroup
    PodTemplateSpec Metadata+ Spec=
    PortworxVolumeSource VolumeID FSType ReadOnly
    PreferredSchedulingTerm Weight Preference=
    Probe Exec HTTPGet TCPSocket GRPC InitialDelaySeconds TimeoutSeconds PeriodSeconds SuccessThreshold FailureThreshold TerminationGracePeriodSeconds*
    ProjectedVolumeSource Sources DefaultMode*
    QuobyteVolumeSource Registry Volume ReadOnly User Group Tenant
    RBDPersistentVolumeSource CephMonitors:monitors RBDImage:image FSType RBDPool:pool RadosUser:user Keyring SecretRef ReadOnly
    RBDVolumeSource CephMonitors:monitors RBDImage:image FSType RBDPool:pool RadosUser:user Keyring SecretRef ReadOnly
    ResourceClaim Name Request
    ResourceFieldSelector ContainerName Resource Divisor
    ResourceRequirements Limits Requests Claims
    SELinuxOptions User Role Type Level
    ScaleIOPersistentVolumeSource Gateway System SecretRef SSLEnabled ProtectionDomain StoragePool StorageMode VolumeName FSType ReadOnly
    ScaleIOVolumeSource Gateway System SecretRef SSLEnabled ProtectionDomain StoragePool StorageMode VolumeName FSType ReadOnly
    ScopeSelector MatchExpressions
    ScopedResourceSelectorRequirement ScopeName Operator Values
    SeccompProfile Type LocalhostProfile*
    SecretEnvSource Name Optional*
    SecretKeySelector Name Key Optional*
    SecretProjection Name Items Optional*
    SecretReference Name Namespace
    SecretVolumeSource SecretName Items DefaultMode* Optional*
    SecurityContext Capabilities Privileged* SELinuxOptions WindowsOptions RunAsUser* RunAsGroup* RunAsNonRoot* ReadOnlyRootFilesystem* AllowPrivilegeEscalation* ProcMount* SeccompProfile AppArmorProfile
    ServiceAccountTokenProjection Audience ExpirationSeconds Path
    SleepAction Seconds
    StorageOSPersistentVolumeSource VolumeName VolumeNamespace FSType ReadOnly SecretRef
    StorageOSVolumeSource VolumeName VolumeNamespace FSType ReadOnly SecretRef
    Sysctl Name Value
    TCPSocketAction Port Host
    Taint Key Value Effect TimeAdded
    Toleration Key Operator Value Effect TolerationSeconds*
    TopologySpreadConstraint MaxSkew TopologyKey WhenUnsatisfiable LabelSelector MinDomains* NodeAffinityPolicy* NodeTaintsPolicy* MatchLabelKeys
    TypedLocalObjectReference APIGroup* Kind Name
    TypedObjectReference APIGroup* Kind Name Namespace*
    Volume Name HostPath EmptyDir GCEPersistentDisk AWSElasticBlockStore GitRepo Secret NFS ISCSI Glusterfs PersistentVolumeClaim RBD Quobyte FlexVolume Cinder CephFS Flocker DownwardAPI FC AzureFile ConfigMap VsphereVolume AzureDisk PhotonPersistentDisk Projected PortworxVolume ScaleIO StorageOS CSI Ephemeral Image
    VolumeDevice Name DevicePath
    VolumeMount Name ReadOnly RecursiveReadOnly* MountPath SubPath MountPropagation* SubPathExpr
    VolumeProjection Secret DownwardAPI ConfigMap ServiceAccountToken ClusterTrustBundle PodCertificate
    VolumeResourceRequirements Limits Requests
    VsphereVirtualDiskVolumeSource VolumePath FSType StoragePolicyName StoragePolicyID
    WeightedPodAffinityTerm Weight PodAffinityTerm=
    WindowsSecurityContextOptions GMSACredentialSpecName* GMSACredentialSpec* RunAsUserName* HostProcess*
    %io.k8s.api.apps.v1
    DaemonSetUpdateStrategy Type RollingUpdate
    DeploymentStrategy Type RollingUpdate
    RollingUpdateDaemonSet MaxUnavailable MaxSurge
    RollingUpdateDeployment MaxUnavailable MaxSurge
    RollingUpdateStatefulSetStrategy Partition MaxUnavailable*
    StatefulSetUpdateStrategy Type RollingUpdate
    %io.k8s.api.batch.v1
    PodFailurePolicy Rules
    PodFailurePolicyOnExitCodesRequirement ContainerName* Operator Values
    PodFailurePolicyOnPodConditionsPattern Type Status
    PodFailurePolicyRule Action OnExitCodes OnPodConditions
    SuccessPolicy Rules
    SuccessPolicyRule SucceededIndexes* SucceededCount*
    %io.k8s.api.policy.v1
    PodDisruptionBudgetSpec MinAvailable* Selector MaxUnavailable* UnhealthyPodEvictionPolicy*
    %io.k8s.apimachinery.pkg.apis.meta.v1
    LabelSelector matchLabels matchExpressions
    LabelSelectorRequirement key= operator= values
    ObjectMeta name generateName namespace selfLink uid resourceVersion generation creationTimestamp deletionTimestamp deletionGracePeriodSeconds labels annotations ownerReferences finalizers managedFields
    """
}
