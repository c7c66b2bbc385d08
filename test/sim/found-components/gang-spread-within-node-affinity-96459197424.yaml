# A gang's spread counts only the zones that its node affinity allows.
name: gang-spread-within-node-affinity
component: scheduler-queue
policy: tiresias(thresholds=2)
settings:
  extender: none
timeline:
  - {at: 0ms, create: {resource: nodes, object: {spec: {unschedulable: false}, metadata: {labels: {kubernetes.io/hostname: node-1, topology.kubernetes.io/zone: b}, name: node-1}, status: {allocatable: {cpu: "2", memory: 2Gi, pods: "2", alibabacloud.com/gpu-count: "2"}}}}}
  - {at: 0ms, create: {resource: nodes, object: {spec: {unschedulable: false, taints: [{key: node.kubernetes.io/not-ready, effect: NoExecute, value: a}]}, metadata: {labels: {kubernetes.io/hostname: node-2, topology.kubernetes.io/zone: a}, name: node-2}, status: {allocatable: {cpu: "2", memory: 2Gi, pods: "2", alibabacloud.com/gpu-count: "2"}}}}}
  - {at: 0ms, create: {resource: jobs, object: {metadata: {name: job-1}, spec: {parallelism: 2, template: {spec: {containers: [{name: main, image: app, resources: {requests: {cpu: "1"}}}], volumes: [], priority: 2, restartPolicy: Never, affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{}, {matchFields: [{key: metadata.name, operator: In, values: [node-1]}]}, {matchExpressions: [{key: disk, operator: In, values: [a]}]}]}}}, topologySpreadConstraints: [{maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: db}}, nodeTaintsPolicy: Ignore}]}, metadata: {labels: {app: db, pod-group.scheduling.sigs.k8s.io/name: job-1, pod-group.scheduling.sigs.k8s.io/min-available: "2", tier: b}, annotations: {drydock.dev/tenant: a, drydock.dev/estimate-seconds: "17"}, name: job-1}}}}}}
duration: 10000ms
