# Where fleet_operator.py works, and what it may do there.
apiVersion: v1
kind: Namespace
metadata: {name: fleet}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: operator, namespace: fleet}
---
# The operator writes here which ships are gone.
apiVersion: v1
kind: ConfigMap
metadata: {name: logbook, namespace: fleet}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: operator, namespace: fleet}
rules:
  - {apiGroups: [harbour.example.com], resources: [ships], verbs: [get, list, watch, patch]}
  - {apiGroups: [harbour.example.com], resources: [ships/status], verbs: [get, patch]}
  - {apiGroups: [""], resources: [configmaps], verbs: [get, create, update, patch]}
  - {apiGroups: [""], resources: [events], verbs: [create]}
  - {apiGroups: [apps], resources: [deployments], verbs: [get, list, watch, create]}
  - {apiGroups: [apps], resources: [deployments/scale], verbs: [patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: operator, namespace: fleet}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: operator}
subjects: [{kind: ServiceAccount, name: operator, namespace: fleet}]
---
# kopf looks for definitions that come and go.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: fleet-operator}
rules:
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    verbs: [list, watch]
  - {apiGroups: [""], resources: [namespaces], verbs: [list, watch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: fleet-operator}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: fleet-operator}
subjects: [{kind: ServiceAccount, name: operator, namespace: fleet}]
