# shellcheck shell=bash
# Functions for commands in the guest. A POD is a value of the label `app`.

field() { kubectl get "${@:2}" -o "jsonpath=$1"; }

# pod POD FILTER: applies a jq filter to the app's pod that has not terminated.
pod() {
  kubectl get pods -l "app=$1" -o json |
    jq -r "first(.items[] | select(.status.phase | IN(\"Pending\", \"Running\"))) | $2"
}

container_id() { pod "$1" '.status.containerStatuses[0].containerID | ltrimstr("containerd://")'; }

# container_cgroup POD: prints the directory of the container's scope.
container_cgroup() { find /sys/fs/cgroup -type d -name "cri-containerd-$(container_id "$1").scope" | grep .; }

pod_cgroup() {
  local scope
  scope=$(container_cgroup "$1") && echo "${scope%/*}"
}

# values DIRECTORY FILE...: prints the files' contents on one line.
values() { (cd "${1:?no cgroup}" && cat "${@:2}" | paste -sd,); }

kubelet() { kubectl get --raw "/api/v1/nodes/guest/proxy/$1"; }

# sample NAME POD [FACTOR]: reads Prometheus text and prints the metric's sum for the pod's container `c`,
# or for the pod in a pod_* metric, times FACTOR and rounded. Prints nothing if there is no such series.
sample() {
  awk -v name="$1{" -v pod="pod=\"$2\"" -v factor="${3:-1}" '
    index($0, name) == 1 && index($0, pod) && (/container="c"/ || /^pod_/) { sum += $2; found = 1 }
    END { if (found) printf "%.0f\n", sum * factor }'
}

# between LOW HIGH VALUE: prints "yes" if VALUE is an integer in that range.
between() {
  if [[ ${3:-} =~ ^[0-9]+$ ]] && (($1 <= $3 && $3 <= $2)); then echo yes; else echo "'${3:-}' is not in $1..$2"; fi
}

runtime() { ctr --address /run/taffrail-containerd/containerd.sock -n k8s.io "$@"; }

in_pod() { kubectl exec "$(pod "$1" .metadata.name)" -- sh -c "$2"; }
in_db() { in_pod db "$1"; }

# nfs_server drop|accept: makes the guest's NFS server hang, or respond again.
nfs_server() {
  nft 'table inet hang; delete table inet hang'
  [ "$1" = accept ] || nft 'table inet hang { chain c { type filter hook input priority 0; tcp dport 2049 drop; }; }'
}
