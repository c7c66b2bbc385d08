# An attachment stays managed when its PersistentVolume is replaced by one for another disk.
name: attachment-of-replaced-volume
component: attach-detach
settings:
  variant: 3
timeline:
  - {at: 0ms, create: {resource: nodes, object: {spec: {taints: [{key: dedicated, effect: NoExecute, value: a}]}, metadata: {labels: {}, name: node-1}, status: {conditions: [{type: Ready, status: "True"}]}}}}
  - {at: 0ms, create: {resource: persistentvolumes, object: {spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, csi: {driver: a, volumeHandle: a}, claimRef: {namespace: default, name: a}}, metadata: {name: a}}}}
  - {at: 0ms, create: {resource: persistentvolumes, object: {spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, csi: {driver: a, volumeHandle: a}, claimRef: {namespace: default, name: b}}, metadata: {name: b}}}}
  - {at: 0ms, create: {resource: persistentvolumeclaims, object: {spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, volumeName: a}, metadata: {name: a, namespace: default, finalizers: [example.com/hold]}}}}
  - {at: 0ms, create: {resource: persistentvolumeclaims, object: {spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, volumeName: b}, metadata: {name: b, namespace: default}}}}
  - {at: 0ms, create: {resource: pods, object: {spec: {containers: [{name: main, image: app}], nodeName: node-1, volumes: [{name: a, persistentVolumeClaim: {claimName: a}}, {name: b, persistentVolumeClaim: {claimName: b}}]}, status: {phase: Pending}, metadata: {name: q, namespace: default}}}}
  - {at: 7960ms, delete: {resource: persistentvolumes, object: b, gracePeriodSeconds: 1, propagationPolicy: Foreground}}
  - {at: 7995ms, patch: {resource: persistentvolumes, object: b, patch: {metadata: {$deleteFromPrimitiveList/finalizers: [example.com/hold, orphan, foregroundDeletion]}}, type: strategic}}
  - {at: 12975ms, create: {resource: persistentvolumes, object: {spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, csi: {driver: a, volumeHandle: b}, claimRef: {namespace: default, name: b}}, metadata: {name: b}}}}
duration: 100000ms
