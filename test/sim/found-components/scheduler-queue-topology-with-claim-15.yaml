# A gang that requires a topology gets its volume before it is bound.
name: scheduler-queue-topology-with-claim
component: scheduler-queue
policy: fcfs
settings: {extender: none}
timeline:
  - {at: 0ms, create: {resource: nodes, object: {metadata: {name: node-1, labels: {kubernetes.io/hostname: node-1}}, status: {allocatable: {cpu: "2", memory: 2Gi, pods: "8"}}}}}
  - {at: 0ms, create: {resource: storageclasses, object: {metadata: {name: disks}, provisioner: disks, volumeBindingMode: WaitForFirstConsumer}}}
  - {at: 0ms, create: {resource: persistentvolumeclaims, object: {metadata: {name: a}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, storageClassName: disks}}}}
  - {at: 0ms, create: {resource: jobs, object: {metadata: {name: job}, spec: {template: {metadata: {labels: {pod-group.scheduling.sigs.k8s.io/name: job}, annotations: {drydock.dev/required-topology: kubernetes.io/hostname}}, spec: {containers: [{name: main, image: app}], volumes: [{name: a, persistentVolumeClaim: {claimName: a}}], restartPolicy: Never}}}}}}
duration: 10s
