name: scheduler-queue-1000000011174
component: scheduler-queue
policy: easy-sjbf(prediction=tsafrir)
settings: {extender: none}
timeline:
  - {at: 0ms, create: {resource: nodes, object: {metadata: {name: node-2, labels: {kubernetes.io/hostname: node-2, topology.kubernetes.io/zone: b}}, spec: {}, status: {allocatable: {cpu: "2", memory: 8Gi, pods: "8", alibabacloud.com/gpu-count: "2"}}}}}
  - {at: 0ms, create: {resource: nodes, object: {metadata: {name: node-3, labels: {kubernetes.io/hostname: node-3, topology.kubernetes.io/zone: a}}, spec: {taints: [{key: reserved, effect: NoSchedule}]}, status: {allocatable: {cpu: "2", memory: 8Gi, pods: "8", alibabacloud.com/gpu-count: "2"}}}}}
  - {at: 0ms, create: {resource: persistentvolumeclaims, object: {metadata: {name: b}, spec: {accessModes: [ReadWriteOncePod], resources: {requests: {storage: 1Gi}}, storageClassName: disks}}}}
  - {at: 0ms, create: {resource: jobs, object: {metadata: {name: job-6}, spec: {parallelism: 3, template: {metadata: {labels: {app: b, group: job-6, pod-group.scheduling.sigs.k8s.io/name: job-6, pod-group.scheduling.sigs.k8s.io/min-available: "3"}, annotations: {drydock.dev/tenant: b, drydock.dev/estimate-seconds: "10"}}, spec: {containers: [{name: main, image: app, resources: {requests: {cpu: "2"}}}], priority: 2, restartPolicy: Never, topologySpreadConstraints: [{labelSelector: {matchLabels: {group: job-6}}, topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}}}
  - {at: 43ms, create: {resource: jobs, object: {metadata: {name: job-19}, spec: {parallelism: 2, template: {metadata: {labels: {app: a, group: job-19}, annotations: {drydock.dev/tenant: b, drydock.dev/estimate-seconds: "116", alibabacloud.com/gpu-milli: "1000"}}, spec: {containers: [{name: main, image: app, resources: {requests: {cpu: "2"}}}], priority: 1, restartPolicy: Never}}}}}}
  - {at: 44ms, patch: {resource: pods, object: 3, patch: {spec: {schedulingGates: null, tolerations: [{key: reserved, effect: NoSchedule}]}}}}
  - {at: 552ms, patch: {resource: pods, object: 9, patch: {spec: {schedulingGates: null, tolerations: [{key: reserved, effect: NoSchedule}]}}}}
  - {at: 746ms, delete: {resource: pods, object: 3}}
  - {at: 9845ms, patch: {resource: nodes, object: 1, patch: {status: {allocatable: {cpu: "4", memory: 8Gi, pods: "8", alibabacloud.com/gpu-count: "2"}}}, subresource: status}}
duration: 60000ms
