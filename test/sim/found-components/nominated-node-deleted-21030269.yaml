name: scheduler-21030269
component: scheduler
policy: first-fit
settings: {extender: none}
timeline:
  - {at: 0ms, create: {resource: nodes, object: {metadata: {name: node-3, labels: {kubernetes.io/hostname: node-3, topology.kubernetes.io/zone: a}}, spec: {}, status: {allocatable: {cpu: "2", memory: 8Gi, pods: "8", alibabacloud.com/gpu-count: "2"}}}}}
  - {at: 0ms, create: {resource: pods, object: {metadata: {name: pod-6, labels: {app: a, group: pods}, annotations: {drydock.dev/tenant: b, drydock.dev/estimate-seconds: "44"}}, spec: {containers: [{name: main, image: app, resources: {requests: {cpu: "2"}}}], priority: 1, restartPolicy: Never, schedulingGates: [{name: wait}]}}}}
  - {at: 0ms, fault: {effect: slow-response, for: 746363ms, delay: 1663ms}}
  - {at: 599ms, create: {resource: jobs, object: {metadata: {name: job-1}, spec: {parallelism: 2, template: {metadata: {labels: {app: b, group: job-1, pod-group.scheduling.sigs.k8s.io/name: job-1, pod-group.scheduling.sigs.k8s.io/min-available: "2", tres: invalid}, annotations: {drydock.dev/tenant: b, drydock.dev/estimate-seconds: "6", alibabacloud.com/gpu-milli: "400", drydock.dev/min-pods: "1", drydock.dev/max-pods: "4"}}, spec: {containers: [{name: main, image: app, resources: {requests: {cpu: "2"}}}], priority: 0, restartPolicy: Never}}}}}}
  - {at: 3055ms, patch: {resource: pods, object: 5, patch: {spec: {schedulingGates: null, tolerations: [{key: reserved, effect: NoSchedule}]}}}}
  - {at: 4365ms, create: {resource: jobs, object: {metadata: {name: job-12}, spec: {parallelism: 1, template: {metadata: {labels: {app: b, group: job-12}, annotations: {drydock.dev/tenant: b, drydock.dev/estimate-seconds: "146", alibabacloud.com/gpu-milli: "400"}}, spec: {containers: [{name: main, image: app, resources: {requests: {cpu: "1"}}}], priority: 2, restartPolicy: Never}}}}}}
  - {at: 4390ms, create: {resource: nodes, object: {metadata: {name: node-2, labels: {kubernetes.io/hostname: node-2, topology.kubernetes.io/zone: a}}, spec: {}, status: {allocatable: {cpu: "4", memory: 8Gi, pods: "8", alibabacloud.com/gpu-count: "2"}}}}}
  - {at: 6234ms, delete: {resource: nodes, object: 2}}
duration: 10000ms
