# The time before a rollout's deadline does not count as a wait for its report.
name: deployment-sampled-at-deadline
component: deployment
settings:
  variant: 7
timeline:
  - {at: 0ms, create: {resource: deployments, object: {spec: {selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: main, image: app:2}]}}, replicas: 1, paused: false, strategy: {type: RollingUpdate}, minReadySeconds: 90}, metadata: {name: web, namespace: default, labels: {app: web}}}}}
  - {at: 0ms, create: {resource: deployments, object: {spec: {selector: {matchLabels: {app: web}, matchExpressions: [{key: app, operator: In, values: [web]}]}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: main, image: app:1}]}}, replicas: 3, paused: false, strategy: {type: Recreate}, minReadySeconds: 90}, metadata: {name: web-1, namespace: default, labels: {tier: b}}}}}
  - {at: 13ms, create: {resource: pods, object: {spec: {containers: [{name: main, image: app}], initContainers: [{name: setup, image: app, restartPolicy: Always, startupProbe: {httpGet: {port: 8080}, terminationGracePeriodSeconds: 1}}], tolerations: [{operator: Exists, effect: NoExecute}], nodeName: node-3}, metadata: {labels: {app: web, tier: b}, name: web-01, namespace: default, annotations: {a: b}, finalizers: [example.com/hold]}}}}
  - {at: 19ms, patch: {resource: deployments, object: 7, patch: {spec: {template: {spec: {containers: [{name: main, image: app:2}]}}, minReadySeconds: null, revisionHistoryLimit: null, replicas: 1, paused: false}}}}
  - {at: 36ms, stale: {resource: replicasets, for: 2038ms, end: compact}}
  - {at: 36ms, create: {resource: replicasets, object: {spec: {selector: {matchLabels: {app: web}, matchExpressions: [{key: app, operator: In, values: [web]}]}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: main, image: app}]}}, replicas: 2}, metadata: {name: stray, namespace: default}}}}
  - {at: 118441ms, patch: {resource: deployments, object: 0, patch: {spec: {replicas: 0}}}}
  - {at: 118443ms, create: {resource: pods, object: {spec: {containers: [{name: main, image: app}], affinity: {nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 5, preference: {matchFields: [{key: metadata.name, operator: NotIn, values: [node-3]}]}}]}}, initContainers: [{name: setup, image: app, restartPolicy: Always, startupProbe: {httpGet: {port: 8080}, terminationGracePeriodSeconds: 90}}], nodeName: node-2}, metadata: {labels: {app: db, tier: a}, name: web-1, namespace: default, annotations: {a: b}, finalizers: [example.com/hold, example.com/hold]}}}}
  - {at: 119162ms, delete: {resource: pods, object: default/web-1}}
  - {at: 120235ms, patch: {resource: replicasets, object: default/stray, patch: {spec: {replicas: 1}}}}
  - {at: 123025ms, patch: {resource: pods, object: default/web-1, patch: {metadata: {$deleteFromPrimitiveList/finalizers: [example.com/hold, orphan, foregroundDeletion]}}, type: strategic}}
  - {at: 441848ms, restart: {how: stop, after: 107730ms}}
  - {at: 462502ms, delete: {resource: pods, object: default/web-01}}
  - {at: 478980ms, patch: {resource: pods, object: default/web-01, patch: {metadata: {$deleteFromPrimitiveList/finalizers: [example.com/hold, orphan, foregroundDeletion]}}, type: strategic}}
  - {at: 570301ms, patch: {resource: pods, object: 2, patch: {metadata: {labels: {app: db}}}}}
  - {at: 593629ms, delete: {resource: pods, object: 8, gracePeriodSeconds: 0, propagationPolicy: Background}}
  - {at: 593643ms, create: {resource: pods, object: {spec: {containers: [{name: main, image: app}], affinity: {nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 1, preference: {matchFields: [{key: metadata.name, operator: In, values: [node-1]}]}}]}}, initContainers: [{name: setup, image: app, startupProbe: {exec: {command: ["true"]}, terminationGracePeriodSeconds: 90}, restartPolicy: Always}], tolerations: [{key: dedicated, effect: PreferNoSchedule}], nodeName: node-1}, metadata: {labels: {app: db}, name: web-1, namespace: default, annotations: {a: b}, finalizers: [example.com/hold, example.com/hold, example.com/hold]}}}}
duration: 600000ms
limits:
  controllers.replica-burst-pods: 1
