# A pod waits for a suspect node instead of preempting. Its claim is then bound to a volume on another node.
name: scheduler-1028000012223
component: scheduler
settings: {extender: required}
timeline:
  - {at: 0ms, create: {resource: nodes, object: {spec: {unschedulable: false}, metadata: {labels: {kubernetes.io/hostname: node-2, topology.kubernetes.io/zone: b}, name: node-2}, status: {allocatable: {cpu: "2", memory: 2Gi, pods: "8", alibabacloud.com/gpu-count: "2"}}}}}
  - {at: 0ms, create: {resource: nodes, object: {spec: {unschedulable: false}, metadata: {labels: {kubernetes.io/hostname: node-3, topology.kubernetes.io/zone: b}, name: node-3}, status: {conditions: [{type: drydock.dev/Suspect, status: "True"}], allocatable: {cpu: "4", memory: 2Gi, pods: "2", alibabacloud.com/gpu-count: "2"}}}}}
  - {at: 0ms, create: {resource: pods, object: {spec: {containers: [{name: main, image: app, resources: {requests: {cpu: "1"}}}], volumes: [], priority: 0}, metadata: {labels: {app: web}, annotations: {drydock.dev/tenant: a, drydock.dev/estimate-seconds: "240"}, name: r, namespace: default}}}}
  - {at: 0ms, create: {resource: persistentvolumeclaims, object: {spec: {accessModes: [ReadWriteOncePod], resources: {requests: {storage: 1Gi}}, storageClassName: disks, dataSourceRef: {name: a, kind: PersistentVolumeClaim, namespace: default}}, metadata: {name: a, namespace: default}}}}
  - {at: 9ms, create: {resource: pods, object: {spec: {containers: [{name: main, image: app, resources: {requests: {cpu: "2"}}}], volumes: [{name: a, persistentVolumeClaim: {claimName: a}}, {name: b, persistentVolumeClaim: {claimName: b}}], priority: 2, restartPolicy: Never}, metadata: {labels: {app: web}, annotations: {drydock.dev/tenant: b, drydock.dev/estimate-seconds: "41"}, name: pod-4}}}}
  - {at: 123ms, create: {resource: storageclasses, object: {provisioner: disks, volumeBindingMode: WaitForFirstConsumer, metadata: {name: disks}, allowedTopologies: [{matchLabelExpressions: [{key: topology.kubernetes.io/zone, values: [a]}]}]}}}
  - {at: 614ms, create: {resource: persistentvolumeclaims, object: {spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, storageClassName: disks, dataSourceRef: {name: b, kind: PersistentVolumeClaim, namespace: other}}, metadata: {name: b, namespace: default}}}}
  - {at: 3232ms, patch: {resource: storageclasses, object: disks, patch: {allowedTopologies: []}}}
  - {at: 28357ms, create: {resource: pods, object: {spec: {containers: [{name: main, image: app, resources: {requests: {cpu: "1"}}}], volumes: [{name: b, persistentVolumeClaim: {claimName: b}}], priority: 0, restartPolicy: Never}, metadata: {labels: {app: web, tier: a}, annotations: {drydock.dev/tenant: b, drydock.dev/estimate-seconds: "72", alibabacloud.com/gpu-milli: "1000"}, name: pod-9}}}}
duration: 60000ms
