# Leader election with a Lease. Two pods compete; the holder renews the Lease every second, and
# another pod takes over when the Lease has not changed for five seconds.
#
# The script shows the protocol. BusyBox does not verify TLS certificates, so use a client library,
# such as client-go's leaderelection package, in production.
apiVersion: v1
kind: Namespace
metadata:
  name: example-election
---
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata:
  name: leader
  namespace: example-election
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: candidate
  namespace: example-election
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: candidate
  namespace: example-election
rules:
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  resourceNames: [leader]
  verbs: [get, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: candidate
  namespace: example-election
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: candidate
subjects:
- kind: ServiceAccount
  name: candidate
  namespace: example-election
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: candidate
  namespace: example-election
data:
  connect.sh: |
    # Connects stdin and stdout to the API server. BusyBox's wget cannot send PATCH, so nc opens
    # the socket and ssl_client adds TLS.
    exec nc "$KUBERNETES_SERVICE_HOST" "$KUBERNETES_SERVICE_PORT" \
      -e sh -c 'exec ssl_client -s 5 5<&0 <&3 >&4' 3<&0 4>&1
  elect.sh: |
    account=/var/run/secrets/kubernetes.io/serviceaccount
    path=/apis/coordination.k8s.io/v1/namespaces/$(cat $account/namespace)/leases/leader
    me=$(hostname)
    duration=5
    trap exit TERM

    # request METHOD [BODY]: prints the HTTP response; fails unless the status is 200.
    request() {
      response=$(
        {
          printf '%s\r\n' "$1 $path HTTP/1.1" "Host: kubernetes" "Connection: close" \
            "Authorization: Bearer $(cat $account/token)" \
            "Content-Type: application/merge-patch+json" "Content-Length: ${#2}" ""
          printf %s "$2"
        } | timeout 2 sh /script/connect.sh
      )
      case $response in "HTTP/1.1 200"*) echo "$response" ;; *) return 1 ;; esac
    }

    # field NAME: prints a string field of $lease.
    field() { echo "$lease" | sed -n "s/.*\"$1\":\"\([^\"]*\)\".*/\1/p"; }

    # Acquires or renews the Lease, and sets $state.
    attempt() {
      state="cannot reach the API server"
      lease=$(request GET) || return
      holder=$(field holderIdentity)
      version=$(field resourceVersion)

      # Expiry is measured on the local clock from the last observed change, so clock skew between
      # nodes does not matter.
      now=$(cut -d. -f1 /proc/uptime)
      [ "$version" = "$seen" ] || { seen=$version; seen_at=$now; }
      state="following $holder"
      [ -z "$holder" ] || [ "$holder" = "$me" ] || [ $((now - seen_at)) -gt $duration ] || return

      time=$(date -u +%Y-%m-%dT%H:%M:%S.000000Z)
      spec="\"holderIdentity\":\"$me\",\"leaseDurationSeconds\":$duration,\"renewTime\":\"$time\""
      [ "$holder" = "$me" ] || spec="$spec,\"acquireTime\":\"$time\""
      # The resourceVersion makes the patch a compare-and-swap: only one candidate can succeed.
      state="failed to update the Lease"
      request PATCH "{\"metadata\":{\"resourceVersion\":\"$version\"},\"spec\":{$spec}}" \
        > /dev/null && state=leading
    }

    while :; do
      attempt
      [ "$state" = "$reported" ] || echo "$me: $state"
      reported=$state
      sleep 1
    done
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: candidate
  namespace: example-election
spec:
  replicas: 2
  selector:
    matchLabels:
      app: candidate
  template:
    metadata:
      labels:
        app: candidate
    spec:
      serviceAccountName: candidate
      terminationGracePeriodSeconds: 1
      containers:
      - name: candidate
        image: taffrail/busybox:1
        command: [sh, /script/elect.sh]
        volumeMounts:
        - name: script
          mountPath: /script
      volumes:
      - name: script
        configMap:
          name: candidate
