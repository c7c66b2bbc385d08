# A released volume is not reclaimed after its claimRef has been removed.
name: local-volume-made-available
component: volume-binder
settings:
  variant: 2
timeline:
  - {at: 0ms, create: {resource: storageclasses, object: {provisioner: drydock.dev/local-path, metadata: {annotations: {storageclass.kubernetes.io/is-default-class: "true"}, name: a}, volumeBindingMode: WaitForFirstConsumer}}}
  - {at: 0ms, create: {resource: persistentvolumeclaims, object: {spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, storageClassName: a}, metadata: {annotations: {volume.kubernetes.io/selected-node: node-1}, name: b, namespace: default}}}}
  - {at: 0ms, create: {resource: nodes, object: {spec: {taints: [{key: node.kubernetes.io/unreachable, effect: NoExecute, timeAdded: 2020-01-01T00:00:00Z}, {key: dedicated, effect: NoExecute}], externalID: a}, metadata: {name: node-1, finalizers: [example.com/hold]}}}}
  - {at: 0ms, stale: {resource: pods, for: 60000ms, end: compact}}
  - {at: 277ms, delete: {resource: persistentvolumeclaims, object: default/b}}
  - {at: 59978ms, delete: {resource: nodes, object: node-1, propagationPolicy: Orphan}}
  - {at: 60000ms, patch: {resource: nodes, object: node-1, patch: {metadata: {$deleteFromPrimitiveList/finalizers: [example.com/hold, orphan, foregroundDeletion]}}, type: strategic}}
  - {at: 60000ms, patch: {resource: persistentvolumes, object: 1, patch: {spec: {claimRef: null}}}}
duration: 60000ms
