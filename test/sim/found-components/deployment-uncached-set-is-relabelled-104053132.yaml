# A Deployment replaces a ReplicaSet that its selector no longer matches.
name: deployment-uncached-set-is-relabelled
component: deployment
settings: {variant: 7}
timeline: [{at: 0ms, create: {resource: deployments, object: {spec: {selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: main, image: app:2}]}}, revisionHistoryLimit: 1, replicas: 5, strategy: {type: Recreate}, paused: false}, metadata: {name: web, namespace: other}}}}, {at: 0ms, stale: {resource: replicasets, for: 600000ms, end: compact}}, {at: 385950ms, patch: {resource: replicasets, object: 9, patch: {metadata: {labels: {app: db}}}, type: strategic}}]
duration: 600000ms
