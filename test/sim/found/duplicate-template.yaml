# A false alarm. A Deployment adopted two ReplicaSets with its template. Only the older one is current, but the checkers
# did not let the controller scale down and delete the other. Run with seed 1.
name: duplicate-template
cluster: {servers: 1, agents: 1}
objects:
  - apiVersion: apps/v1
    kind: ReplicaSet
    metadata: {name: web-a, labels: {app: web}}
    spec: &pods
      selector: {matchLabels: {app: web}}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: main, image: web}]}}
  - {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: web-b, labels: {app: web}}, spec: *pods}
timeline:
  - {at: 4s, apply: {apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {<<: *pods, revisionHistoryLimit: 0}}}
expect: {always: [justified-deletions, rollout-bounds], finally: [{cel: "size(replicasets) == 1"}]}
duration: 6s
