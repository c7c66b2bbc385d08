# In October 2025, the pods of PostHog's feature flag service requested too little CPU, so too many shared a node.
# Slow requests were retried, and used up each pod's pool of connections. The overload of Redis that followed is not
# part of this scenario.
# Source: https://github.com/PostHog/post-mortems/blob/4712e41007b66f9df5230d3fc1fa8588c253d623/2025-10-21-feature-flags-recurring-outages.md
name: pair-packed-nodes
about: Small requests pack all pods on one node, whose CPU runs out, and retries exhaust their connection pools.
cluster:
  servers: 1
  control-plane: lean
  timing: default
  pools: [{name: flags, min: 1, max: 3, boot: 5s, capacity: {cpu: 2}}]
  counters: {connections: {capacity: 10, per: container, exhausted: wait}}
objects:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: flags}
    spec:
      replicas: 4
      selector: {matchLabels: {app: flags}}
      template:
        metadata: {labels: {app: flags}}
        spec:
          containers:
            - name: flags
              image: flags
              resources: {requests: {cpu: 250m}}
  - {apiVersion: v1, kind: Service, metadata: {name: flags}, spec: {selector: {app: flags}, ports: [{port: 80}]}}
behaviours:
  - {image: flags, serve: {cpu: 40ms, holds: {connections: 1}}}
workload:
  service:
    - {name: flags, retries: 2, rate: [{per-second: 10}, {at: 30s, per-second: 65}]}
expect:
  bounds: {availability: 99%}
duration: 45s
remedy:
  about: Larger requests make the pool add a node, so that each node has CPU to spare.
  objects:
    - kind: Deployment
      metadata: {name: flags}
      spec: {template: {spec: {containers: [{name: flags, resources: {requests: {cpu: 900m}}}]}}}
