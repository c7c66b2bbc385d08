# The stand-in for kubelets must not bind pinned pods, which would take the room of their preemptor.
name: scheduler-1023400037813
component: scheduler
policy: gpu-packing
settings:
  extender: none
timeline:
  - {at: 0ms, create: {resource: nodes, object: {spec: {unschedulable: false, taints: [{key: node.kubernetes.io/not-ready, effect: PreferNoSchedule, value: b}]}, metadata: {labels: {kubernetes.io/hostname: node-3, topology.kubernetes.io/zone: a}, name: node-3}, status: {allocatable: {cpu: "4", memory: 2Gi, pods: "8", alibabacloud.com/gpu-count: "2"}}}}}
  - {at: 0ms, create: {resource: pods, object: {spec: {containers: [{name: main, image: app, resources: {requests: {cpu: "1"}}}], volumes: [], priority: 0}, metadata: {labels: {app: web}, annotations: {drydock.dev/tenant: b, drydock.dev/estimate-seconds: "53"}, name: t, namespace: default}}}}
  - {at: 0ms, create: {resource: jobs, object: {metadata: {name: job-3}, spec: {parallelism: 2, template: {spec: {containers: [{name: main, image: app, resources: {requests: {cpu: "4"}}}, {name: helper, image: app, startupProbe: {httpGet: {port: 8080, scheme: HTTP}}}], volumes: [{name: data, ephemeral: {volumeClaimTemplate: {metadata: {labels: {app: db}}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}}}], priority: 0, restartPolicy: Never, resources: {limits: {memory: 64Mi}}, affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchFields: [{key: metadata.name, operator: In, values: [node-3]}]}]}}}}, metadata: {labels: {app: db}, annotations: {drydock.dev/tenant: a, drydock.dev/estimate-seconds: "69"}, name: job-3}}}}}}
  - {at: 1326ms, fault: {effect: hang, for: 530864ms}}
  - {at: 1334ms, create: {resource: pods, object: {spec: {containers: [{name: main, image: app, resources: {requests: {cpu: "4"}}}], volumes: [], priority: 1}, metadata: {labels: {app: web, tres: invalid}, annotations: {drydock.dev/tenant: a, drydock.dev/estimate-seconds: "59"}, name: q, namespace: default}}}}
duration: 60000ms
