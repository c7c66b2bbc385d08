name: disk-moves
about: Two nodes need one disk. Its first pod is force-deleted while the CSI driver on that node hangs.
cluster: {servers: 1, agents: 2, control-plane: lean, provider: disks, timing: fast-failover}
objects:
  - {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk.example.com}
  - apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: data}
    spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
  - apiVersion: v1
    kind: Pod
    metadata: {name: first}
    spec: &pod
      nodeSelector: {kubernetes.io/hostname: agent-1}
      containers: [{name: main, image: db, volumeMounts: [{name: data, mountPath: /data}]}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
timeline:
  - when: {pods-running: {count: 1}}
    apply: {apiVersion: v1, kind: Pod, metadata: {name: second}, spec: {<<: *pod, nodeSelector: {kubernetes.io/hostname: agent-2}}}
  - {at: +3s, kill: agent-1}
  - {at: +0s, delete: {pod: first, grace-period: 0s}}
  - {at: +0s, slow-backend: {host: agent-1, backend: csi, by: 10s, for: 5s}}
  - {at: +0s, restart: agent-1}
expect: {finally: [{pods-running: {count: 1}}], within: 30s}
duration: 1s
