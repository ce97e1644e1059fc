apiVersion: v1
kind: ConfigMap
metadata: {name: file, namespace: tour}
data: {x: "1"}
