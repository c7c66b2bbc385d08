name: scheduler-21012486
component: scheduler
instances: 2
settings: {extender: none}
timeline:
  - {at: 0ms, create: {resource: nodes, object: {metadata: {name: node-3, labels: {kubernetes.io/hostname: node-3, topology.kubernetes.io/zone: a}}, spec: {}, status: {allocatable: {cpu: "4", memory: 8Gi, pods: "8", alibabacloud.com/gpu-count: "2"}}}}}
  - {at: 0ms, create: {resource: storageclasses, object: {metadata: {name: disks}, provisioner: disks, volumeBindingMode: WaitForFirstConsumer}}}
  - {at: 0ms, create: {resource: persistentvolumeclaims, object: {metadata: {name: b}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, storageClassName: disks}}}}
  - {at: 3107ms, create: {resource: jobs, object: {metadata: {name: job-14}, spec: {parallelism: 1, template: {metadata: {labels: {app: a, group: job-14, pod-group.scheduling.sigs.k8s.io/name: job-14, pod-group.scheduling.sigs.k8s.io/min-available: "1"}, annotations: {drydock.dev/tenant: a, drydock.dev/estimate-seconds: "32", alibabacloud.com/gpu-milli: "1000"}}, spec: {containers: [{name: main, image: app, resources: {requests: {cpu: "2"}}}], priority: 2, restartPolicy: Never}}}}}}
  - {at: 132312ms, pod-state: {pod: 2, state: succeeded}}
  - {at: 151606ms, create: {resource: jobs, object: {metadata: {name: job-0}, spec: {parallelism: 1, template: {metadata: {labels: {app: b, group: job-0}, annotations: {drydock.dev/tenant: a, drydock.dev/estimate-seconds: "173"}}, spec: {containers: [{name: main, image: app, resources: {requests: {cpu: "4"}}}], priority: 1, restartPolicy: Never, affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{labelSelector: {matchLabels: {app: a}}, topologyKey: kubernetes.io/hostname}]}}, volumes: [{name: data, persistentVolumeClaim: {claimName: a}}]}}}}}}
  - {at: 158604ms, create: {resource: jobs, object: {metadata: {name: job-8}, spec: {parallelism: 3, template: {metadata: {labels: {app: a, group: job-8, pod-group.scheduling.sigs.k8s.io/name: job-8, pod-group.scheduling.sigs.k8s.io/min-available: "3"}, annotations: {drydock.dev/tenant: b, drydock.dev/estimate-seconds: "7", alibabacloud.com/gpu-milli: "400"}}, spec: {containers: [{name: main, image: app, resources: {requests: {cpu: "2"}}}], priority: 2, restartPolicy: Never, affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{labelSelector: {matchLabels: {app: a}}, topologyKey: topology.kubernetes.io/zone}]}}}}}}}}
  - {at: 194679ms, patch: {resource: nodes, object: 1, patch: {spec: {taints: [{key: reserved, effect: NoSchedule}]}}}}
  - {at: 198430ms, create: {resource: nodes, object: {metadata: {name: node-1, labels: {kubernetes.io/hostname: node-1, topology.kubernetes.io/zone: b}}, spec: {}, status: {allocatable: {cpu: "4", memory: 8Gi, pods: "8", alibabacloud.com/gpu-count: "2"}}}}}
  - {at: 216652ms, patch: {resource: pods, object: 3, patch: {spec: {schedulingGates: null, tolerations: [{key: reserved, effect: NoSchedule}]}}}}
  - {at: 242682ms, create: {resource: pods, object: {metadata: {name: pod-11, labels: {app: b, group: pods}, annotations: {drydock.dev/tenant: b, drydock.dev/estimate-seconds: "110"}}, spec: {containers: [{name: main, image: app, resources: {requests: {cpu: "2"}}}], priority: 2, restartPolicy: Never, affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{labelSelector: {matchLabels: {app: b}}, topologyKey: kubernetes.io/hostname}]}}, volumes: [{name: data, persistentVolumeClaim: {claimName: b}}]}}}}
duration: 400000ms
limits: {scheduler.interned-shapes: 1}
