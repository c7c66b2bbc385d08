# A volume was deleted after the binder had written the claim's UID into it, but before its phase was Bound. It was
# removed, and the claim was then bound to a volume that no longer existed. Run with seed 1.
name: half-bound-volume
cluster: {servers: 1, agents: 1}
objects:
  - apiVersion: v1
    kind: PersistentVolume
    metadata: {name: disk}
    spec: {storageClassName: static, accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, hostPath: {path: /data}}
timeline:
  - {at: 4s, delay-write: {component: persistentvolume-binder, resource: persistentvolumes, nth: 2, count: 1, by: 700ms}}
  - at: +0s
    apply:
      apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec: {storageClassName: static, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
  - {at: +50ms, delete: {persistentvolume: disk}, wait: false}
expect:
  always:
    - cluster-converges
    - cel: persistentvolumeclaims.all(claim, claim.status.phase != 'Lost')
duration: 6s
