# A volume was deleted after the binder had bound it, but before the binder had updated its claim. The claim then
# stayed Pending and the volume terminating, each waiting for the other. Run with seed 1.
name: terminating-volume
cluster: {servers: 1, agents: 1}
objects:
  - apiVersion: v1
    kind: PersistentVolume
    metadata: {name: disk}
    spec: {storageClassName: static, accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, hostPath: {path: /data}}
timeline:
  - {at: 4s, reject-write: {component: controller-manager, resource: persistentvolumeclaims, count: 8}}
  - at: +0s
    apply:
      apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec: {storageClassName: static, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
  - {at: +50ms, delete: {persistentvolume: disk}}
expect: {always: [cluster-converges]}
duration: 6s
