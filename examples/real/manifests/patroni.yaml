apiVersion: v1
kind: ServiceAccount
metadata: {name: patroni}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: patroni}
rules:
  - {apiGroups: [''], resources: [configmaps, pods], verbs: [create, delete, get, list, patch, update, watch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: patroni}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: patroni}
subjects: [{kind: ServiceAccount, name: patroni}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: patroni}
data:
  patroni.yaml: |
    scope: pg
    kubernetes: {labels: {app: pg}, namespace: default}
    restapi: {listen: '0.0.0.0:8008'}
    bootstrap:
      dcs: {ttl: 20, loop_wait: 2, retry_timeout: 4, synchronous_mode: $SYNCHRONOUS, synchronous_mode_strict: $SYNCHRONOUS}
      initdb: [no-sync]
    postgresql:
      listen: 0.0.0.0:5432
      data_dir: /data/pg
      authentication: {superuser: {username: app}, replication: {username: replicator}}
      parameters: {unix_socket_directories: /tmp, shared_buffers: 16MB}
      pg_hba: [local all all trust, local replication all trust, host all all all trust, host replication all all trust]
      basebackup: {checkpoint: fast}
---
# Patroni gives the label `role` to its pods.
apiVersion: v1
kind: Service
metadata: {name: primary}
spec: {selector: {app: pg, role: primary}, ports: [{port: 5432}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: pg}
spec:
  serviceName: pg
  replicas: 3
  selector: {matchLabels: {app: pg}}
  template:
    metadata: {labels: {app: pg, cluster-name: pg}}
    spec:
      serviceAccountName: patroni
      securityContext: {runAsUser: 1000}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: pg}}}
      volumes: [{name: data, emptyDir: {}}, {name: config, configMap: {name: patroni}}]
      containers:
        - name: patroni
          image: patroni:1
          command:
            - sh
            - -c
            - sed "s/.SYNCHRONOUS/$SYNCHRONOUS/g" /config/patroni.yaml >/tmp/patroni.yaml && exec patroni /tmp/patroni.yaml
          env:
            - {name: SYNCHRONOUS, value: 'false'}
            - {name: PATRONI_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: PATRONI_RESTAPI_CONNECT_ADDRESS, value: '$(POD_IP):8008'}
            - {name: PATRONI_POSTGRESQL_CONNECT_ADDRESS, value: '$(POD_IP):5432'}
          volumeMounts: [{name: data, mountPath: /data}, {name: config, mountPath: /config}]
          readinessProbe: {httpGet: {path: /readiness, port: 8008}, periodSeconds: 1, timeoutSeconds: 5}
