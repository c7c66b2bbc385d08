# An adopted ReplicaSet starts proportional scaling, and its own update is stored first.
name: deployment-9715461
component: deployment
settings: {variant: 5}
timeline:
  - {at: 0ms, create: {resource: deployments, object: {spec: {selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: main, image: app:2}]}}, revisionHistoryLimit: 1, replicas: 5, strategy: {type: Recreate}, paused: false, progressDeadlineSeconds: 90}, metadata: {name: web, namespace: default, finalizers: [example.com/hold]}}}}
  - {at: 0ms, create: {resource: deployments, object: {spec: {selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: main, image: app:0}], affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 2, podAffinityTerm: {topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: db}}}}]}}}}, revisionHistoryLimit: 2, replicas: 2, strategy: {rollingUpdate: {maxSurge: 2, maxUnavailable: 50%}, type: RollingUpdate}, paused: false, minReadySeconds: 0, progressDeadlineSeconds: 30}, metadata: {name: web-1, namespace: default, finalizers: [example.com/hold]}}}}
  - {at: 0ms, stale: {resource: pods, for: 208047ms, end: resume}}
  - {at: 702ms, fault: {effect: hang, for: 14486ms, target: pods, sticky: true}}
  - {at: 1784ms, patch: {resource: deployments, object: default/web, patch: {spec: {template: {spec: {affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 2, podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}}]}}}}}}}}
  - {at: 2252ms, stale: {resource: pods, for: 10673ms, end: compact}}
  - {at: 2370ms, fault: {effect: fail, for: 6479ms, target: replicasets, times: 2}}
  - {at: 2379ms, patch: {resource: deployments, object: 5, patch: {spec: {template: {spec: {containers: [{name: main, image: app:2}]}}, minReadySeconds: null, revisionHistoryLimit: 1, replicas: 1, strategy: {rollingUpdate: {maxSurge: 0}}, paused: false}}}}
  - {at: 2922ms, patch: {resource: deployments, object: default/web, patch: {spec: {replicas: 1}}}}
  - {at: 4183ms, patch: {resource: deployments, object: 9, patch: {spec: {template: {spec: {containers: [{name: main, image: app:1}]}}, minReadySeconds: null, revisionHistoryLimit: 1, replicas: 0, strategy: {rollingUpdate: {maxSurge: 0}}, paused: false}}}}
  - {at: 4321ms, patch: {resource: deployments, object: 0, patch: {spec: {replicas: 2}}}}
  - {at: 5348ms, patch: {resource: deployments, object: default/web-1, patch: {spec: {minReadySeconds: 2}}}}
  - {at: 5676ms, fault: {effect: kill, for: 107493ms, target: pods, verb: write, chance: 0.2, times: 2}}
  - {at: 5678ms, patch: {resource: deployments, object: 1, patch: {spec: {template: {spec: {containers: [{name: main, image: app:2}]}}, minReadySeconds: null, revisionHistoryLimit: 1, replicas: 5, strategy: {rollingUpdate: {maxSurge: 0}}, paused: false}}}}
  - {at: 5734ms, delete: {resource: replicasets, object: 2, gracePeriodSeconds: 0}}
  - {at: 9286ms, delete: {resource: replicasets, object: 1, gracePeriodSeconds: 0, propagationPolicy: Foreground}}
  - {at: 9290ms, patch: {resource: deployments, object: 5, patch: {spec: {template: {spec: {containers: [{name: main, image: app:0}]}}}}}}
  - {at: 10000ms, set-owner: {resource: replicasets, object: 7, owner: {resource: deployments, object: 10}, controller: false, blockOwnerDeletion: false}}
  - {at: 10000ms, patch: {resource: replicasets, object: 1, patch: {metadata: {$deleteFromPrimitiveList/finalizers: [example.com/hold, orphan, foregroundDeletion]}}, type: strategic}}
  - {at: 10000ms, race: {resource: deployments, nth: 3, how: delete}}
duration: 10000ms
