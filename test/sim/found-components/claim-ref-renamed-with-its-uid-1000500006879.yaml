# The administrator changes the name in a claimRef but not its UID, and then deletes the volume.
name: claim-ref-renamed-with-its-uid
component: volume-binder
settings: {variant: 10}
timeline:
  - {at: 0ms, create: {resource: persistentvolumeclaims, object: {spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, storageClassName: b}, metadata: {annotations: {volume.kubernetes.io/selected-node: node-1, a: b}, name: b, namespace: default}}}}
  - {at: 0ms, create: {resource: persistentvolumes, object: {spec: {accessModes: [ReadWriteOnce], capacity: {storage: 2Gi}, hostPath: {path: /a}, claimRef: {namespace: default, name: b}, mountOptions: [b]}, metadata: {name: b}}}}
  - {at: 1851ms, patch: {resource: persistentvolumes, object: b, patch: {spec: {claimRef: {name: a}}}}}
  - {at: 2065ms, delete: {resource: persistentvolumes, object: 9}}
duration: 10000ms
