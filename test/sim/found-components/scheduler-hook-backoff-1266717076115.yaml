# The backoff after an exception in a hook does not count towards the deadline of the pod.
name: scheduler-hook-backoff
component: scheduler
settings:
  extender: none
timeline:
  - {at: 0ms, create: {resource: nodes, object: {spec: {unschedulable: false, podCIDR: 10.42.0.0/24}, metadata: {labels: {kubernetes.io/hostname: node-2, topology.kubernetes.io/zone: b}, name: node-2}, status: {allocatable: {cpu: "2", memory: 2Gi, pods: "8", alibabacloud.com/gpu-count: "2"}}}}}
  - {at: 0ms, create: {resource: pods, object: {spec: {containers: [{name: main, image: app, resources: {requests: {cpu: "1"}}}, {name: helper, image: app, env: [{name: b, valueFrom: {resourceFieldRef: {resource: limits.cpu, containerName: helper}}}]}], volumes: [], priority: 1}, metadata: {labels: {app: web, tier: b}, annotations: {drydock.dev/tenant: b, drydock.dev/estimate-seconds: "279", alibabacloud.com/gpu-milli: "400"}, name: q, namespace: default}}}}
  - {at: 0ms, break-hook: {hook: score, for: 19254ms}}
duration: 400000ms
