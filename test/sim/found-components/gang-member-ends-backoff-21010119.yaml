name: scheduler-queue-21010119
component: scheduler-queue
policy: wfp3+fgd
settings: {extender: none}
timeline:
  - {at: 0ms, create: {resource: nodes, object: {metadata: {name: node-2, labels: {kubernetes.io/hostname: node-2, topology.kubernetes.io/zone: a}}, spec: {}, status: {allocatable: {cpu: "2", memory: 8Gi, pods: "8", alibabacloud.com/gpu-count: "2"}}}}}
  - {at: 0ms, create: {resource: nodes, object: {metadata: {name: node-3, labels: {kubernetes.io/hostname: node-3, topology.kubernetes.io/zone: a}}, spec: {taints: [{key: reserved, effect: NoSchedule}]}, status: {allocatable: {cpu: "2", memory: 8Gi, pods: "8", alibabacloud.com/gpu-count: "2"}}}}}
  - {at: 0ms, create: {resource: jobs, object: {metadata: {name: job-11}, spec: {parallelism: 2, template: {metadata: {labels: {app: b, group: job-11, pod-group.scheduling.sigs.k8s.io/name: job-11, pod-group.scheduling.sigs.k8s.io/min-available: "2"}, annotations: {drydock.dev/tenant: a, drydock.dev/estimate-seconds: "132"}}, spec: {containers: [{name: main, image: app, resources: {requests: {cpu: "4"}}}], priority: 2, restartPolicy: Never, affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{labelSelector: {matchLabels: {app: a}}, topologyKey: topology.kubernetes.io/zone}]}}, preemptionPolicy: Never}}}}}}
  - {at: 3971ms, create: {resource: nodes, object: {metadata: {name: node-1, labels: {kubernetes.io/hostname: node-1, topology.kubernetes.io/zone: a}}, spec: {taints: [{key: reserved, effect: NoSchedule}]}, status: {allocatable: {cpu: "2", memory: 8Gi, pods: "8", alibabacloud.com/gpu-count: "2"}}}}}
  - {at: 7128ms, patch: {resource: pods, object: 11, patch: {spec: {schedulingGates: null, tolerations: [{key: reserved, effect: NoSchedule}]}}}}
  - {at: 10895ms, create: {resource: pods, object: {metadata: {name: pod-5, labels: {app: a, group: pods}, annotations: {drydock.dev/tenant: b, drydock.dev/estimate-seconds: "22", alibabacloud.com/gpu-milli: "1000"}}, spec: {containers: [{name: main, image: app, ports: [{containerPort: 80, hostPort: 80}]}], priority: 2, restartPolicy: Never, affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{labelSelector: {matchLabels: {app: a}}, topologyKey: kubernetes.io/hostname}]}}}}}}
  - {at: 10952ms, patch: {resource: pods, object: 9, patch: {spec: {schedulingGates: null, tolerations: [{key: reserved, effect: NoSchedule}]}}}}
  - {at: 11202ms, patch: {resource: nodes, object: 0, patch: {status: {allocatable: {cpu: "4", memory: 8Gi, pods: "8", alibabacloud.com/gpu-count: "2"}}}, subresource: status}}
  - {at: 50461ms, fault: {effect: fail, for: 71274ms, target: pods}}
  - {at: 52177ms, patch: {resource: nodes, object: 2, patch: {status: {allocatable: {cpu: "4", memory: 8Gi, pods: "8", alibabacloud.com/gpu-count: "2"}}}, subresource: status}}
  - {at: 52603ms, delete: {resource: pods, object: 10, gracePeriodSeconds: 0}}
duration: 60000ms
