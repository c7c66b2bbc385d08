# A volume that was attached because of a stale claim is detached when the cache catches up.
name: attached-for-deleted-claim
component: attach-detach
instances: 2
settings: { variant: 8 }
timeline:
  - { at: 0ms, create: { resource: nodes, object: { metadata: { labels: { stuck: kubelet }, name: "b" }, spec: {}, status: { conditions: [{ type: "Ready", status: "True" }] } } } }
  - { at: 0ms, create: { resource: persistentvolumes, object: { spec: { csi: { driver: disks.example.com, volumeHandle: "m" }, claimRef: { namespace: default, name: m1 }, capacity: { storage: "1Gi" }, accessModes: ["ReadWriteMany"] }, metadata: { name: m1 } } } }
  - { at: 0ms, create: { resource: persistentvolumeclaims, object: { spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } }, volumeName: m1 }, metadata: { name: m1 } } } }
  - { at: 42ms, delete: { resource: persistentvolumes, object: x1 } }
  - { at: 326ms, stale: { resource: persistentvolumeclaims, for: 19235ms, end: compact } }
  - { at: 903ms, delete: { resource: persistentvolumeclaims, object: 0, gracePeriodSeconds: 0 } }
  - { at: 7800ms, create: { resource: pods, object: { spec: { containers: [{ name: main, image: app }], nodeName: "b", volumes: [{ name: data, persistentVolumeClaim: { claimName: m1 } }] }, status: { phase: "Running" }, metadata: { name: "p" } } } }
duration: 100000ms
