# A cordoned node is not free capacity for a queue policy, so the job waits although it tolerates the taint.
name: scheduler-queue-1023400043274
component: scheduler-queue
policy: committed(backfill=true)+random
settings: {extender: none}
timeline:
  - {at: 0ms, create: {resource: nodes, object: {spec: {unschedulable: true}, metadata: {labels: {kubernetes.io/hostname: node-3, topology.kubernetes.io/zone: a}, name: node-3}, status: {allocatable: {cpu: "4", memory: 2Gi, pods: "2", alibabacloud.com/gpu-count: "2"}}}}}
  - {at: 38000ms, create: {resource: jobs, object: {metadata: {name: job-15}, spec: {parallelism: 1, template: {spec: {containers: [{name: main, image: app, resources: {requests: {cpu: "1"}}}], volumes: [], priority: 2, restartPolicy: Never, tolerations: [{operator: Exists}], initContainers: [{name: init, image: app, resources: {requests: {cpu: "1"}}}, {name: setup, image: app, restartPolicy: Always, resources: {limits: {cpu: "0"}}}], affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: db}}, namespaceSelector: {matchExpressions: [{key: tier, operator: Exists}]}}]}}}, metadata: {labels: {app: web, pod-group.scheduling.sigs.k8s.io/name: job-15, pod-group.scheduling.sigs.k8s.io/min-available: "1", tier: b}, annotations: {drydock.dev/tenant: b, drydock.dev/estimate-seconds: "11", alibabacloud.com/gpu-milli: "1000", drydock.dev/required-topology: topology.kubernetes.io/zone}, name: job-15}}}}}}
duration: 60000ms
