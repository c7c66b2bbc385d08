# A fresh scheduler repeats a resize that its predecessor gave up.
name: scheduler-queue-abandoned-resize
component: scheduler-queue
policy: easy+topology
settings:
  extender: none
timeline:
  - {at: 0ms, create: {resource: nodes, object: {spec: {unschedulable: false}, metadata: {labels: {kubernetes.io/hostname: node-2, topology.kubernetes.io/zone: a}, name: node-2}, status: {allocatable: {cpu: "2", memory: 2Gi, pods: "8", alibabacloud.com/gpu-count: "2"}}}}}
  - {at: 0ms, create: {resource: nodes, object: {spec: {unschedulable: false}, metadata: {labels: {kubernetes.io/hostname: node-3, topology.kubernetes.io/zone: b}, name: node-3}, status: {allocatable: {cpu: "4", memory: 2Gi, pods: "2", alibabacloud.com/gpu-count: "2"}}}}}
  - {at: 552ms, patch: {resource: nodes, object: 9, patch: {status: {conditions: null, allocatable: {cpu: "2", memory: 2Gi, pods: "8", alibabacloud.com/gpu-count: "2"}}}, subresource: status}}
  - {at: 564ms, patch: {resource: nodes, object: 2, patch: {spec: {unschedulable: true}}}}
  - {at: 616ms, fault: {effect: fail, for: 803578ms}}
  - {at: 617ms, create: {resource: jobs, object: {metadata: {name: job-6}, spec: {parallelism: 2, template: {spec: {containers: [{name: main, image: app, resources: {requests: {cpu: "2"}}}], volumes: [], priority: 1, restartPolicy: Never, affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}, namespaceSelector: {matchExpressions: [{key: app, operator: In, values: [db]}]}}]}}}, metadata: {labels: {app: web, pod-group.scheduling.sigs.k8s.io/name: job-6, pod-group.scheduling.sigs.k8s.io/min-available: "2"}, annotations: {drydock.dev/tenant: b, drydock.dev/estimate-seconds: "18", drydock.dev/min-pods: "1", drydock.dev/max-pods: "4"}, name: job-6}}}}}}
duration: 400000ms
