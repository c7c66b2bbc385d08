# A bug in the Deployment controller, reproduced by seed 1. With a stale cache, the Recreate strategy had started two
# ReplicaSets. A change of `replicas` then counted as a resize that never ended, so the rollout stopped forever.
name: recreate-stalls
cluster: {servers: 1, agents: 1}
objects:
  - apiVersion: apps/v1
    kind: ReplicaSet
    metadata: {name: web-1, labels: {app: web}, annotations: {deployment.kubernetes.io/desired-replicas: "1"}}
    spec:
      selector: {matchLabels: {app: web, pod-template-hash: a}}
      template: {metadata: {labels: {app: web, pod-template-hash: a}}, spec: {containers: [{name: web, image: "web:1"}]}}
  - apiVersion: apps/v1
    kind: ReplicaSet
    metadata: {name: web-2, labels: {app: web}, annotations: {deployment.kubernetes.io/desired-replicas: "1"}}
    spec:
      selector: {matchLabels: {app: web, pod-template-hash: b}}
      template: {metadata: {labels: {app: web, pod-template-hash: b}}, spec: {containers: [{name: web, image: "web:2"}]}}
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 2
      strategy: {type: Recreate}
      selector: {matchLabels: {app: web}}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: "web:3"}]}}
expect:
  finally: [{cel: "object('Deployment', 'web').status.updatedReplicas == 2"}]
  within: 10s
duration: 1s
