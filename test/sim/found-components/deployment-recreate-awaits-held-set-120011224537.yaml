# Recreate does not renumber a revision while a deleted ReplicaSet keeps its pods.
name: deployment-recreate-awaits-held-set
component: deployment
settings:
  variant: 3
timeline:
  - {at: 0ms, create: {resource: deployments, object: {spec: {selector: {matchLabels: {app: web}, matchExpressions: [{key: app, operator: In, values: [web]}]}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: main, image: app:2}], securityContext: {appArmorProfile: {type: Unconfined}}, initContainers: [{name: setup, image: app, restartPolicy: Always, command: [a]}], resources: {limits: {cpu: "1"}}, hostnameOverride: b}}, replicas: 5, strategy: {type: Recreate}, paused: true, progressDeadlineSeconds: 30}, metadata: {name: web, namespace: default}}}}
  - {at: 4577ms, stale: {resource: replicasets, for: 662862ms, end: break}}
  - {at: 4578ms, patch: {resource: deployments, object: default/web, patch: {spec: {template: {spec: {initContainers: [{name: setup, image: app, restartPolicy: Always, command: []}]}}}}}}
  - {at: 4669ms, patch: {resource: deployments, object: 2, patch: {spec: {template: {spec: {containers: [{name: main, image: app:0}]}}, minReadySeconds: null, revisionHistoryLimit: null, replicas: 5, strategy: {type: Recreate}, paused: false}}}}
  - {at: 49751ms, patch: {resource: deployments, object: 11, patch: {spec: {template: {spec: {containers: [{name: main, image: app:1}]}}}}}}
  - {at: 49762ms, patch: {resource: deployments, object: 5, patch: {spec: {template: {spec: {containers: [{name: main, image: app:0}]}}}}}}
  - {at: 49815ms, patch: {resource: replicasets, object: 8, patch: {metadata: {finalizers: [example.com/hold]}}, type: strategic}}
  - {at: 49815ms, delete: {resource: replicasets, object: 8, propagationPolicy: Background}}
duration: 60000ms
