name: scheduler-1000000001183
component: scheduler
instances: 2
settings: {extender: ignorable}
timeline:
  - {at: 0ms, create: {resource: nodes, object: {metadata: {name: node-2, labels: {kubernetes.io/hostname: node-2, topology.kubernetes.io/zone: b}}, spec: {}, status: {allocatable: {cpu: "4", memory: 8Gi, pods: "8", alibabacloud.com/gpu-count: "2"}}}}}
  - {at: 0ms, create: {resource: nodes, object: {metadata: {name: node-3, labels: {kubernetes.io/hostname: node-3, topology.kubernetes.io/zone: b}}, spec: {}, status: {allocatable: {cpu: "2", memory: 8Gi, pods: "8", alibabacloud.com/gpu-count: "2"}}}}}
  - {at: 0ms, create: {resource: persistentvolumeclaims, object: {metadata: {name: a}, spec: {accessModes: [ReadWriteOncePod], resources: {requests: {storage: 1Gi}}, storageClassName: disks}}}}
  - {at: 0ms, create: {resource: persistentvolumes, object: {metadata: {name: on-node-1}, spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, storageClassName: disks, csi: {driver: disks, volumeHandle: on-node-1}, nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [node-1]}]}]}}, volumeMode: Filesystem}, status: {phase: Available}}}}
  - {at: 0ms, create: {resource: persistentvolumes, object: {metadata: {name: on-node-3}, spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, storageClassName: disks, csi: {driver: disks, volumeHandle: on-node-3}, nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [node-3]}]}]}}, volumeMode: Filesystem}, status: {phase: Available}}}}
  - {at: 0ms, stale: {resource: persistentvolumeclaims, for: 6780ms, end: resume}}
  - {at: 1ms, create: {resource: storageclasses, object: {metadata: {name: disks}, provisioner: disks, volumeBindingMode: WaitForFirstConsumer}}}
  - {at: 413ms, create: {resource: jobs, object: {metadata: {name: job-14}, spec: {parallelism: 2, template: {metadata: {labels: {app: b, group: job-14}, annotations: {drydock.dev/tenant: b, drydock.dev/estimate-seconds: "13"}}, spec: {containers: [{name: main, image: app, resources: {requests: {cpu: "1"}}}], priority: 1, restartPolicy: Never, volumes: [{name: data, persistentVolumeClaim: {claimName: a}}]}}}}}}
  - {at: 1304ms, delete: {resource: nodes, object: 0}}
duration: 10000ms
