name: scheduler-1000349216159
component: scheduler
settings: {extender: ignorable}
timeline:
  - {at: 0ms, create: {resource: nodes, object: {metadata: {name: node-2, labels: {kubernetes.io/hostname: node-2, topology.kubernetes.io/zone: b}}, spec: {}, status: {allocatable: {cpu: "2", memory: 8Gi, pods: "8", alibabacloud.com/gpu-count: "2"}}}}}
  - {at: 0ms, create: {resource: nodes, object: {metadata: {name: node-3, labels: {kubernetes.io/hostname: node-3, topology.kubernetes.io/zone: a}}, spec: {taints: [{key: reserved, effect: NoSchedule}]}, status: {allocatable: {cpu: "2", memory: 8Gi, pods: "8", alibabacloud.com/gpu-count: "2"}}}}}
  - {at: 0ms, create: {resource: pods, object: {metadata: {name: pod-11, labels: {app: a, group: pods}, annotations: {drydock.dev/tenant: a, drydock.dev/estimate-seconds: "28", alibabacloud.com/gpu-milli: "1000"}}, spec: {containers: [{name: main, image: app, resources: {requests: {cpu: "2"}}}], priority: 0, restartPolicy: Never, topologySpreadConstraints: [{labelSelector: {matchLabels: {group: pods}}, topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}
  - {at: 2ms, patch: {resource: nodes, object: 2, patch: {spec: {unschedulable: true}}}}
  - {at: 3ms, patch: {resource: pods, object: 2, patch: {spec: {schedulingGates: null, tolerations: [{key: reserved, effect: NoSchedule}]}}}}
duration: 60000ms
