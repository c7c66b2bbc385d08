# A rollout that still waits for old pods may time out after the cluster has become quiet.
name: deployment-deadline-before-recreate
component: deployment
settings:
  variant: 1
timeline:
  - {at: 0ms, create: {resource: deployments, object: {spec: {selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: main, image: app:0}]}}, replicas: 1, paused: false, strategy: {type: Recreate}, revisionHistoryLimit: 5}, metadata: {name: web, namespace: default}}}}
  - {at: 7286ms, pod-state: {pod: 1, state: unready}}
  - {at: 7318ms, stale: {resource: pods, for: 787ms, end: compact}}
  - {at: 7318ms, create: {resource: pods, object: {spec: {containers: [{name: main, image: app, ports: [{containerPort: 8080, protocol: SCTP}]}]}, metadata: {labels: {app: web}, name: web-01, namespace: default, finalizers: [example.com/hold]}}}}
  - {at: 7926ms, delete: {resource: replicasets, object: 10, gracePeriodSeconds: 1, propagationPolicy: Foreground}}
  - {at: 8195ms, patch: {resource: deployments, object: 4, patch: {spec: {template: {spec: {containers: [{name: main, image: app:2}]}}}}}}
duration: 10000ms
