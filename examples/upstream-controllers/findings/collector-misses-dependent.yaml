# A StatefulSet's pod is replaced while the garbage collector's watch is broken, so its graph keeps the old UID as a
# dependent. Orphaning then patches the new pod with the old UID, which the API server rejects every time. The
# StatefulSet is never deleted.
#
# It also occurs on real Kubernetes 1.34.3 without leader election, if the API server restarts while the
# controller manager is paused. It may have been reported upstream. With leader election, a long outage of the
# API server restarts the controller manager, which clears the bug.
name: collector-misses-dependent
cluster: {servers: 1, agents: 1, control-plane: lean, timing: fast-failover}
objects:
  - apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: web}
    spec:
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: main, image: web}]}
timeline:
  - {at: 5s, skip-events: {component: controller-manager, resource: pods, for: 3s}}
  - {at: 6s, delete: {pod: web-0, grace-period: 0}}
  - {at: 7s, apply: {apiVersion: v1, kind: Pod, metadata: {name: web-0}, spec: {containers: [{name: main, image: web}]}}}
  - {at: 15s, delete: {statefulset: web, cascade: orphan}}
expect: {always: [cluster-converges]}
duration: 16s
