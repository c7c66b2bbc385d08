# A bug in the work queue, reproduced by seed 1. Each reconcile that a quota rejected doubled the retry delay, up
# to 1,000 s, so the ReplicaSet stayed short of pods long after the quota was raised.
name: quota-stalls-replicaset
cluster: {servers: 1, agents: 1}
objects:
  - {apiVersion: v1, kind: ResourceQuota, metadata: {name: limits}, spec: {hard: {pods: "0"}}}
  - apiVersion: apps/v1
    kind: ReplicaSet
    metadata: {name: web}
    spec:
      selector: {matchLabels: {app: web}}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: web}]}}
timeline:
  - {at: +2s, scale: {replicaset: web, replicas: 2}}
  - {at: +2s, scale: {replicaset: web, replicas: 1}}
  - {at: +2s, scale: {replicaset: web, replicas: 2}}
  - {at: +2s, scale: {replicaset: web, replicas: 1}}
  - {at: +2s, scale: {replicaset: web, replicas: 2}}
  - {at: +2s, scale: {replicaset: web, replicas: 1}}
  - {at: +2s, scale: {replicaset: web, replicas: 2}}
  - {at: +2s, scale: {replicaset: web, replicas: 1}}
  - {at: +12s, patch: {resourcequota: limits, merge: {spec: {hard: {pods: "1"}}}}}
expect:
  eventually: [{pods-running: {count: 1}, within: 65s}]
duration: 1s
