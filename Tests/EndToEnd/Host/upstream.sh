# shellcheck shell=bash disable=SC2154 # lib.sh sets the variables.
# An upstream cluster on the host `one`, for scripts that have sourced lib.sh. kubeadm writes its
# certificates, configuration and objects. As on k3s, the control plane and kube-proxy are processes of
# the host. Pods, including those in upstream-k3s.yaml, run the built-in busybox image.
upstream_programs=(etcd kube-apiserver kube-controller-manager kube-scheduler kube-proxy kubeadm kubelet)
pod_range=10.52.0.0/16 service_range=10.53.0.0/16 cluster_domain=corp.example
# The API server records the requests made with admin.conf here. The scripts use super-admin.conf.
audit_log=/var/log/upstream/audit.log
PATH=$PATH:/usr/sbin:/sbin

# upstream_hosts [NAME:SUBNET...]: creates the host `one` with the upstream programs, and any others.
upstream_hosts() {
  local name paths=()
  for name in "${upstream_programs[@]}"; do
    type -P "$name" >/dev/null || fail "$name is not in PATH; tools/test --all installs it in ~/.cache/taffrail/programs"
    paths+=("$(realpath "$(type -P "$name")")")
  done
  HOSTS_READ_ONLY=$(IFS=: && echo "${paths[*]}")${runtime_setup:+:$HOSTS_READ_ONLY}
  export HOSTS_READ_ONLY
  hosts create "$binary" one:a "$@"
  for name in "${!paths[@]}"; do on one ln -s "${paths[name]}" "/opt/bin/${upstream_programs[name]}"; done
}

kubeadm_phase() {
  on one kubeadm init phase "$@" --config /etc/kubernetes/kubeadm.yaml 2>"$work/errors" ||
    fail "kubeadm init phase $*: $(<"$work/errors")"
}

configure_upstream() {
  local name
  shell one 'rm -rf /etc/cni /etc/kubernetes /etc/containerd; mkdir /var/log/upstream'
  write one /etc/kubernetes/kubeadm.yaml <<END
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: {advertiseAddress: 192.0.2.11}
nodeRegistration: {name: one, criSocket: "unix:///run/containerd/containerd.sock"}
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: $(on one kubeadm version -o short | grep -oE '^v[0-9.]+')
encryptionAlgorithm: ECDSA-P256
networking: {podSubnet: $pod_range, serviceSubnet: $service_range, dnsDomain: $cluster_domain}
etcd: {external: {endpoints: ["http://127.0.0.1:2379"]}}
apiServer:
  certSANs: [api.corp.example]
  extraArgs:
  - {name: audit-policy-file, value: /etc/kubernetes/audit.yaml}
  - {name: audit-log-path, value: $audit_log}
# After a reboot, they would wait for their own leases to expire.
controllerManager: {extraArgs: [{name: leader-elect, value: "false"}]}
scheduler: {extraArgs: [{name: leader-elect, value: "false"}]}
---
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
providerID: k3s://one
cgroupDriver: cgroupfs
failSwapOn: false
oomScoreAdj: 0
protectKernelDefaults: true
resolvConf: /etc/resolv.conf
nodeStatusUpdateFrequency: 2s
# The real machine's disk may be nearly full.
evictionHard: {memory.available: 1Mi}
imageGCHighThresholdPercent: 100
END
  write one /etc/kubernetes/audit.yaml <<END
apiVersion: audit.k8s.io/v1
kind: Policy
rules: [{level: Metadata, users: [kubernetes-admin]}]
END
  write one /etc/containerd/config.toml <<END
version = 2
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "docker.io/taffrail/pause:1"
  restrict_oom_score_adj = true
  disable_apparmor = true
  cni.bin_dir = "$(dirname "$(PATH=/usr/lib/cni:/opt/cni/bin:/usr/libexec/cni type -P bridge)")"
END
  write one /etc/cni/net.d/10-bridge.conflist <<END
{"cniVersion": "1.0.0", "name": "cbr0", "plugins": [{"type": "bridge", "isDefaultGateway": true,
  "ipam": {"type": "host-local", "subnet": "${pod_range%/*}/24"}}]}
END
  for name in 'certs all' 'kubeconfig all' 'control-plane all' kubelet-start; do kubeadm_phase $name; done >/dev/null
  # Keeps the command line of each static pod. One stand-in remains, for its mirror pod.
  shell one 'cd /etc/kubernetes/manifests
    for file in *.yaml; do sed -n "s/^    - --/--/p" $file >../${file%.yaml}.flags; rm $file; done
    taffrail images /root/images >/dev/null'
  write one /etc/kubernetes/manifests/kube-apiserver.yaml <<END
apiVersion: v1
kind: Pod
metadata: {name: kube-apiserver, namespace: kube-system, labels: {component: kube-apiserver, tier: control-plane}}
spec:
  hostNetwork: true
  priorityClassName: system-node-critical
  containers: [{name: kube-apiserver, image: "taffrail/busybox:1", command: [sleep, 1d]}]
END
}

# daemon HOST PROGRAM ARGUMENT...
daemon() { shell "$1" "exec setsid --fork ${*:2} </dev/null >>/var/log/upstream/$2.log 2>&1"; }

# start_runtime HOST
start_runtime() {
  daemon "$1" containerd
  check "upstream's containerd has the images" '*' \
    shell "$1" 'for file in /root/images/*.tar; do ctr -n k8s.io images import $file; done'
}

# start_node HOST [KUBELET-FLAG...]
start_node() {
  start_runtime "$1"
  # The kubelet insists on these values. They belong to no namespace, so it gets files in their place.
  shell "$1" 'for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
      kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
      file=$(mktemp -p /run); echo ${setting#*=} >$file; mount --bind $file /proc/sys/${setting%=*}
    done'
  check "upstream's API server is ready" ok kubectl get --raw /readyz
  daemon "$1" kubelet --config /var/lib/kubelet/config.yaml --kubeconfig /etc/kubernetes/kubelet.conf "${@:2}" \
    ${runtime_endpoint:+--container-runtime-endpoint "$runtime_endpoint"}
  daemon "$1" kube-proxy --kubeconfig $kubeconfig --proxy-mode nftables --cluster-cidr $pod_range --oom-score-adj 0 \
    --conntrack-max-per-core 0 --conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0
}

# Starts the cluster on a freshly booted host, as its service would, and points `kubectl` at it.
start_upstream() {
  local name
  admin=one kubeconfig=/etc/kubernetes/super-admin.conf
  daemon one etcd --data-dir /var/lib/etcd
  daemon one kube-apiserver '$(cat /etc/kubernetes/kube-apiserver.flags)'
  start_node one
  for name in kube-controller-manager kube-scheduler; do daemon one $name "\$(cat /etc/kubernetes/$name.flags)"; done
}

# The worker `two` has its Node on an address that is not that of its default route.
worker_address=192.0.2.112
add_worker_address() {
  shell two "ip -4 address flush dev eth0; ip address add $worker_address/24 dev eth0
    ip address add 192.0.2.12/24 dev eth0; ip route add default via 192.0.2.1 src 192.0.2.12"
}
start_worker() { start_node two --node-ip $worker_address --provider-id k3s://two --node-labels rack=b; }

# Joins the host `two`. Only its kubelet's file has its pod limit and reservation.
add_worker() {
  shell two 'rm -rf /etc/cni /etc/kubernetes /etc/containerd; mkdir /var/log/upstream'
  on one tar -C / -c etc/{cni,containerd} etc/kubernetes/{super-admin.conf,pki/ca.crt} root/images \
    var/lib/kubelet/config.yaml opt/bin/kube{let,-proxy} | on two tar -C / -x
  on one kubeadm kubeconfig user --client-name system:node:two --org system:nodes --config /etc/kubernetes/kubeadm.yaml |
    write two /etc/kubernetes/kubelet.conf
  shell two "sed -i 's,0.0/24,1.0/24,' /etc/cni/net.d/*; mkdir /etc/kubernetes/manifests
    printf 'maxPods: 250\npodPidsLimit: 4096\nsystemReserved: {cpu: 70m, memory: 33Mi}\n' >>/var/lib/kubelet/config.yaml"
  add_worker_address
  start_worker
  check "the worker registers" 'one two' ready_nodes
  kubectl annotate node two --field-manager k3s \
    'k3s.io/node-args=["agent","--node-label","rack=b","--flannel-iface","eth0"]' >/dev/null
}

helm() { on "$admin" env KUBECONFIG="$kubeconfig" helm "$@"; }
uid() { field '{.metadata.uid}' "$@"; }
# patch_status MANAGER JSON ARGUMENTS-OF-PATCH...
patch_status() { kubectl patch "${@:3}" --subresource status --type merge --field-manager "$1" -p "{\"status\": $2}" >/dev/null; }

# Installs the Helm release `shop` and an operator's objects in the namespace `shop`.
install_applications() {
  tar -C "$here" -c upstream-chart | on one tar -C /root -x
  helm install shop /root/upstream-chart --namespace shop --create-namespace >/dev/null
  kubectl apply --server-side --field-manager gitops -f - >/dev/null <<END
apiVersion: example.com/v1
kind: Database
metadata: {name: orders, namespace: shop, finalizers: [example.com/backup]}
spec: {size: 1}
END
  patch_status operator '{"phase": "Ready"}' -n shop database orders
  local owner
  owner="[{apiVersion: example.com/v1, kind: Database, name: orders, uid: $(uid -n shop database orders), controller: true}]"
  kubectl create --field-manager operator -f - >/dev/null <<END
apiVersion: v1
kind: Secret
metadata: {name: orders, namespace: shop, ownerReferences: $owner}
stringData: {password: swordfish}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: orders, namespace: shop, ownerReferences: $owner}
spec: {storageClassName: local-path, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
END
}

# provision CLAIM [HOST]: creates the volume of a claim in `shop`, as k3s's local-path provisioner does.
provision() {
  poll '?*' uid -n shop pvc "$1" || fail "the claim $1 does not exist: $errors"
  local claim=$output node=${2:-one} path=/var/lib/rancher/k3s/storage/pvc-${output}_shop_$1
  shell "$node" "mkdir -m 0777 -p $path; chmod 700 ${path%/*}"
  kubectl create --field-manager local-path-provisioner -f - >/dev/null <<END
apiVersion: v1
kind: PersistentVolume
metadata:
  name: pvc-$claim
  annotations: {pv.kubernetes.io/provisioned-by: rancher.io/local-path, local.path.provisioner/selected-node: $node}
spec:
  storageClassName: local-path
  persistentVolumeReclaimPolicy: Delete
  accessModes: [ReadWriteOnce]
  capacity: {storage: 1Mi}
  claimRef: {apiVersion: v1, kind: PersistentVolumeClaim, namespace: shop, name: $1, uid: $claim}
  local: {path: $path}
  nodeAffinity:
    required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [$node]}]}]}
END
}

# Adds the objects and fields that k3s and its controllers would have written.
imitate_k3s() {
  local service
  service=$(uid -n shop service web)
  sed "s/SERVICE_UID/${service:0:8}/; s/CLUSTER_DNS/${service_range%.*}.10/; s/CLUSTER_DOMAIN/$cluster_domain/" \
    "$here/upstream-k3s.yaml" | kubectl create --field-manager deploy@one -f - >/dev/null
  kubectl create --field-manager deploy@one -f - >/dev/null <<END
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: {name: shop, namespace: kube-system, finalizers: [wrangler.cattle.io/on-helm-chart-remove]}
spec: {chart: "https://%{KUBERNETES_API}%/static/charts/shop-1.0.0.tgz", targetNamespace: shop}
END
  kubectl patch -n shop service web --field-manager k3s \
    -p 'metadata: {finalizers: [service.kubernetes.io/load-balancer-cleanup]}' >/dev/null
  patch_status k3s '{"loadBalancer": {"ingress": [{"ip": "192.0.2.11"}]}}' -n shop service web
  kubectl patch node one --field-manager k3s -p "
metadata:
  finalizers: [wrangler.cattle.io/node, wrangler.cattle.io/managed-etcd-controller]
  labels: {node.kubernetes.io/instance-type: k3s, node-role.kubernetes.io/control-plane: 'true'}
  annotations:
    k3s.io/hostname: one
    k3s.io/internal-ip: 192.0.2.11
    k3s.io/node-args: '[\"server\",\"--cluster-cidr\",\"$pod_range\",\"--service-cidr\",\"$service_range\"]'
    flannel.alpha.coreos.com/backend-type: vxlan
    flannel.alpha.coreos.com/public-ip: 192.0.2.11" >/dev/null
}

# Prints each state that a pod is in, such as "Running:true Succeeded:false".
pod_states() {
  field '{range .items[*]}{.status.phase}:{.status.containerStatuses[0].ready}{"\n"}{end}' pods "$@" | sort -u | xargs
}

# Creates the cluster with all its objects. The StatefulSet serves the file `file` on node port 30080.
create_upstream() {
  configure_upstream
  start_upstream
  kubeadm_phase upload-config all >/dev/null
  kubeadm_phase bootstrap-token >/dev/null
  kubeadm_phase addon kube-proxy --print-manifest |
    sed 's|image: .*|image: taffrail/busybox:1|; s|- /usr/local/bin/kube-proxy|- sh\n        - -c\n        - sleep 1d|
      s|path: /lib/modules|path: /usr/lib|' | apply
  check "upstream's kubelet registers" node/one kubectl get nodes -o name
  install_applications
  provision data-db-0
  provision orders
  imitate_k3s
  check "its pods run" 'Running:true Succeeded:false' pod_states -A
  check "the StatefulSet writes a file" '' kubectl -n shop exec db-0 -- sh -c 'echo kept >/data/file'
  check "kube-proxy serves it" kept from_outside 192.0.2.11:30080/file
}
