# Takes 1900 MiB in steps: enough to cross the eviction threshold, too little for the OOM killer.
apiVersion: v1
kind: Pod
metadata: {name: hog}
spec:
  restartPolicy: Never
  tolerations: [{key: dedicated, operator: Exists}]
  containers:
  - name: c
    image: taffrail/busybox:1
    command: [sh, -c, "for i in $(seq 19); do dd if=/dev/zero bs=100M count=1 | sleep 86400 & sleep 0.5; done; wait"]
