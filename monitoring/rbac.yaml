# Lets Prometheus discover the nodes. The group system:monitoring in its certificate already lets it read metrics.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: drydock:prometheus
rules:
  - apiGroups: ['']
    resources: [nodes]
    verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: drydock:prometheus
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: drydock:prometheus
subjects:
  - apiGroup: rbac.authorization.k8s.io
    kind: User
    name: drydock:prometheus
