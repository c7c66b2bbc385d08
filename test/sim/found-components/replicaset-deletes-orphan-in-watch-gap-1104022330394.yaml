# The cache never shows that the ReplicaSet had adopted the pod whose deletion it expects.
name: replicaset-1104022330394
component: replicaset
settings: {isLegacy: false, stepMillisMax: 20}
timeline:
  - {at: 0ms, create: {resource: replicasets, object: {spec: {selector: {matchLabels: {app: web}, matchExpressions: [{key: app, operator: In, values: [web]}, {key: tier, operator: DoesNotExist}]}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: main, image: app:0}], preemptionPolicy: Never, volumes: [{name: a, secret: {secretName: a, defaultMode: 256}}]}}, replicas: 2, minReadySeconds: 1}, metadata: {name: web, namespace: default}}}}
  - {at: 0ms, create: {resource: replicasets, object: {spec: {selector: {matchLabels: {app: web}, matchExpressions: [{key: tier, operator: DoesNotExist}]}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: main, image: app:2}], preemptionPolicy: Never, hostPID: true, volumes: [{name: a, secret: {secretName: a, defaultMode: 420}}]}}, replicas: 0, minReadySeconds: 0}, metadata: {name: web, namespace: other}}}}
  - {at: 292ms, patch: {resource: pods, object: 1, patch: {metadata: {labels: {app: db}}}}}
  - {at: 38021ms, patch: {resource: replicasets, object: other/web, patch: {spec: {replicas: null}}}}
  - {at: 38042ms, patch: {resource: pods, object: 1, patch: {metadata: {labels: {app: null}}}, type: strategic}}
  - {at: 38524ms, patch: {resource: pods, object: 5, patch: {metadata: {labels: {app: db}}}}}
  - {at: 42797ms, patch: {resource: replicasets, object: 8, patch: {spec: {template: {spec: {containers: [{name: main, image: app:1}]}}, minReadySeconds: null, replicas: 3}}}}
  - {at: 52047ms, race: {resource: pods, nth: 4, how: delete}}
  - {at: 52047ms, race: {resource: replicasets, nth: 2, how: replace}}
  - {at: 52217ms, patch: {resource: replicasets, object: other/web, patch: {spec: {template: {spec: {preemptionPolicy: PreemptLowerPriority}}}}}}
  - {at: 52218ms, patch: {resource: replicasets, object: 5, patch: {spec: {template: {spec: {containers: [{name: main, image: app:2}]}}, minReadySeconds: null, replicas: 4}}}}
  - {at: 52451ms, patch: {resource: pods, object: 8, patch: {metadata: {ownerReferences: null}}, type: strategic}}
  - {at: 53376ms, pod-state: {pod: 4, state: failed, exitCode: 2}}
  - {at: 60000ms, patch: {resource: replicasets, object: 9, patch: {spec: {template: {spec: {containers: [{name: main, image: app:2}]}}, minReadySeconds: null, replicas: 5}}}}
duration: 60000ms
