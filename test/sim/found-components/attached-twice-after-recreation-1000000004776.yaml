name: attach-detach-1000000004776
component: attach-detach
instances: 2
settings: {variant: 2}
timeline:
  - {at: 0ms, create: {resource: nodes, object: {metadata: {labels: {stuck: kubelet}, name: a}, spec: {}, status: {conditions: [{type: Ready, status: Unknown}]}}}}
  - {at: 0ms, create: {resource: nodes, object: {metadata: {labels: {stuck: kubelet}, name: b}, spec: {taints: [{key: node.kubernetes.io/out-of-service, effect: NoExecute}]}, status: {conditions: [{type: Ready, status: Unknown}]}}}}
  - {at: 0ms, create: {resource: persistentvolumes, object: {spec: {csi: {driver: disks.example.com, volumeHandle: x}, claimRef: {namespace: default, name: x1}, capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce]}, metadata: {name: x1}}}}
  - {at: 0ms, create: {resource: persistentvolumeclaims, object: {spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, volumeName: x1}, metadata: {name: x1}}}}
  - {at: 0ms, create: {resource: pods, object: {spec: {containers: [{name: main, image: app}], nodeName: b, volumes: [{name: data, persistentVolumeClaim: {claimName: x1}}]}, status: {phase: Running}, metadata: {name: q}}}}
  - {at: 0ms, stale: {resource: volumeattachments, for: 1333ms, end: break}}
  - {at: 5ms, create: {resource: pods, object: {spec: {containers: [{name: main, image: app}], nodeName: a, volumes: [{name: data, persistentVolumeClaim: {claimName: x1}}]}, status: {phase: Running}, metadata: {name: p}}}}
  - {at: 26ms, patch: {resource: nodes, object: 4, patch: {status: {conditions: [{type: Ready, status: "True"}]}}, subresource: status}}
  - {at: 26ms, race: {resource: volumeattachments, nth: 1, how: replace}}
  - {at: 970ms, patch: {resource: nodes, object: 8, patch: {status: {conditions: [{type: Ready, status: Unknown}]}}, subresource: status}}
duration: 100000ms
