# The scheduler waits ten minutes for the volume, as kube-scheduler does.
name: scheduler-1226
component: scheduler
settings:
  extender: none
timeline:
  - {at: 0ms, create: {resource: nodes, object: {spec: {unschedulable: false}, metadata: {labels: {kubernetes.io/hostname: node-3, topology.kubernetes.io/zone: b}, name: node-3}, status: {allocatable: {cpu: "4", memory: 2Gi, pods: "2", alibabacloud.com/gpu-count: "2"}}}}}
  - {at: 1013ms, create: {resource: persistentvolumeclaims, object: {spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, storageClassName: disks, selector: {matchExpressions: [{key: tier, operator: DoesNotExist}], matchLabels: {tier: b}}}, metadata: {name: a, namespace: default}}}}
  - {at: 1414ms, create: {resource: storageclasses, object: {provisioner: disks, volumeBindingMode: WaitForFirstConsumer, metadata: {name: disks}}}}
  - {at: 9252ms, create: {resource: pods, object: {spec: {containers: [{name: main, image: app, resources: {requests: {cpu: "1"}}}], volumes: [{name: a, persistentVolumeClaim: {claimName: a}}], priority: 2, restartPolicy: Never}, metadata: {labels: {app: web}, annotations: {drydock.dev/tenant: a, drydock.dev/estimate-seconds: "283"}, name: pod-19}}}}
  - {at: 9256ms, patch: {resource: persistentvolumeclaims, object: default/a, patch: {spec: {volumeName: a}}}}
duration: 10000ms
