apiVersion: v1
kind: ServiceAccount
metadata: {name: site-operator}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: site-operator}
rules:
  - {apiGroups: [example.com], resources: [sites], verbs: [get, list, watch]}
  - {apiGroups: [example.com], resources: [sites/status], verbs: [update]}
  - {apiGroups: [''], resources: [configmaps], verbs: [list, watch, create, delete]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: site-operator}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: site-operator}
subjects: [{kind: ServiceAccount, name: site-operator, namespace: default}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: site-operator}
spec:
  selector: {matchLabels: {app: site-operator}}
  template:
    metadata: {labels: {app: site-operator}}
    spec:
      serviceAccountName: site-operator
      containers:
        - name: operator
          image: example.com/site-operator:v1
          readinessProbe: {httpGet: {path: /healthz, port: 8081}, periodSeconds: 1}
