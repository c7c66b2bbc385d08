apiVersion: v1
kind: Namespace
metadata: { name: database-system }
---
apiVersion: v1
kind: ServiceAccount
metadata: { name: database-operator, namespace: database-system }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: database-operator }
rules:
  - apiGroups: [example.drydock.dev]
    resources: [databases, databases/status, databases/finalizers]
    verbs: [get, list, watch, update]
  - apiGroups: [apps]
    resources: [statefulsets]
    verbs: [get, list, watch, create, update, delete]
  - apiGroups: ['']
    resources: [configmaps]
    verbs: [list, watch, create, update]
  - apiGroups: ['']
    resources: [persistentvolumeclaims]
    verbs: [list, watch, update, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: database-operator }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: database-operator }
subjects: [{ kind: ServiceAccount, name: database-operator, namespace: database-system }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: leader-election, namespace: database-system }
rules:
  - { apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, create, update] }
  - { apiGroups: [''], resources: [events], verbs: [create, patch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: leader-election, namespace: database-system }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: leader-election }
subjects: [{ kind: ServiceAccount, name: database-operator, namespace: database-system }]
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: database-operator, namespace: database-system }
spec:
  selector: { matchLabels: { app: database-operator } }
  template:
    metadata: { labels: { app: database-operator } }
    spec:
      serviceAccountName: database-operator
      containers:
        - { name: manager, image: example/database-operator, args: [--leader-elect] }
