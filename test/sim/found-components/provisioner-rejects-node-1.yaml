# The scheduler stops waiting for a claim whose provisioner has rejected the selected node.
name: provisioner-rejects-node
component: scheduler
settings: { extender: none }
timeline:
  - { at: 0s, create: { resource: nodes, object: { metadata: { name: a }, status: { allocatable: { pods: "8" } } } } }
  - { at: 0s, create: { resource: storageclasses, object: { metadata: { name: disks }, provisioner: disks, volumeBindingMode: WaitForFirstConsumer } } }
  - { at: 0s, create: { resource: persistentvolumeclaims, object: { metadata: { name: data }, spec: { storageClassName: disks, accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } } } } }
  - { at: 1s, stale: { resource: nodes, for: 5s } }
  - { at: 2s, delete: { resource: nodes, object: a } }
  - { at: 3s, create: { resource: pods, object: { metadata: { name: p }, spec: { containers: [{ name: main, image: app }], volumes: [{ name: data, persistentVolumeClaim: { claimName: data } }] } } } }
duration: 10s
