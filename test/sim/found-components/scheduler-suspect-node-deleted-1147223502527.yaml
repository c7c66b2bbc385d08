# A pod that waited for a suspect node preempts once that node is deleted.
name: scheduler-suspect-node-deleted
component: scheduler
settings:
  extender: none
timeline:
  - {at: 0ms, create: {resource: nodes, object: {spec: {unschedulable: false}, metadata: {labels: {kubernetes.io/hostname: node-2, topology.kubernetes.io/zone: b}, name: node-2}, status: {conditions: [{type: drydock.dev/Suspect, status: "True"}], allocatable: {cpu: "2", memory: 2Gi, pods: "2", alibabacloud.com/gpu-count: "2"}}}}}
  - {at: 0ms, create: {resource: nodes, object: {spec: {unschedulable: false}, metadata: {labels: {kubernetes.io/hostname: node-3, topology.kubernetes.io/zone: a}, name: node-3}, status: {allocatable: {cpu: "2", memory: 2Gi, pods: "8", alibabacloud.com/gpu-count: "2"}}}}}
  - {at: 0ms, create: {resource: storageclasses, object: {provisioner: disks, volumeBindingMode: WaitForFirstConsumer, metadata: {name: disks}}}}
  - {at: 0ms, create: {resource: persistentvolumeclaims, object: {spec: {accessModes: [ReadWriteOncePod], resources: {requests: {storage: 2Gi}}, storageClassName: disks, dataSource: {name: b, kind: PersistentVolumeClaim, apiGroup: b}}, metadata: {name: b, namespace: default}}}}
  - {at: 2ms, create: {resource: pods, object: {spec: {containers: [{name: main, image: app, resources: {requests: {cpu: "2"}}}], volumes: [{name: b, persistentVolumeClaim: {claimName: b}}], priority: 1, restartPolicy: Never}, metadata: {labels: {app: web}, annotations: {drydock.dev/tenant: b, drydock.dev/estimate-seconds: "9"}, name: pod-9}}}}
  - {at: 213ms, create: {resource: pods, object: {spec: {containers: [{name: main, image: app, resources: {requests: {cpu: "2"}}}], volumes: [], priority: 2, restartPolicy: Never}, metadata: {labels: {app: db}, annotations: {drydock.dev/tenant: a, drydock.dev/estimate-seconds: "111", alibabacloud.com/gpu-milli: "1000"}, name: pod-7}}}}
  - {at: 1318ms, delete: {resource: nodes, object: 6}}
duration: 400000ms
