name: attach-detach-1000000000096
component: attach-detach
instances: 2
settings: {variant: 11}
timeline:
  - {at: 0ms, create: {resource: nodes, object: {metadata: {labels: {}, name: a}, spec: {}, status: {conditions: [{type: Ready, status: Unknown}]}}}}
  - {at: 0ms, create: {resource: nodes, object: {metadata: {labels: {stuck: kubelet}, name: b}, spec: {}, status: {conditions: [{type: Ready, status: "True"}]}}}}
  - {at: 0ms, create: {resource: persistentvolumes, object: {spec: {csi: {driver: disks.example.com, volumeHandle: x}, claimRef: {namespace: default, name: x1}, capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce]}, metadata: {name: x1}}}}
  - {at: 0ms, create: {resource: persistentvolumes, object: {spec: {csi: {driver: disks.example.com, volumeHandle: x}, claimRef: {namespace: default, name: x2}, capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce]}, metadata: {name: x2}}}}
  - {at: 0ms, create: {resource: persistentvolumeclaims, object: {spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, volumeName: x1}, metadata: {name: x1}}}}
  - {at: 0ms, create: {resource: persistentvolumeclaims, object: {spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, volumeName: x2}, metadata: {name: x2}}}}
  - {at: 0ms, create: {resource: pods, object: {spec: {containers: [{name: main, image: app}], nodeName: a, volumes: [{name: data, persistentVolumeClaim: {claimName: x1}}]}, status: {phase: Running}, metadata: {name: q}}}}
  - {at: 0ms, fault: {effect: slow-request, for: 18761ms, instance: 0, chance: 0.2, times: 2, delay: 54ms}}
  - {at: 68ms, fault: {effect: late, for: 447ms, target: volumeattachments, verb: write, instance: 0, times: 1, delay: 40673ms}}
  - {at: 70ms, create: {resource: pods, object: {spec: {containers: [{name: main, image: app}], nodeName: b, volumes: [{name: data, persistentVolumeClaim: {claimName: x2}}]}, status: {phase: Running}, metadata: {name: p}}}}
  - {at: 216ms, delete: {resource: pods, object: default/q, gracePeriodSeconds: 0}}
duration: 20000ms
