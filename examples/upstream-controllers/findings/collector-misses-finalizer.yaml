# The garbage collector orphans an object and misses its removal. A namesake is created and deleted in the same way
# before the relist. deletionStartsWithFinalizer compares the two without their UIDs and finds no new deletion, so the
# finalizer stays.
#
# https://github.com/kubernetes/kubernetes/issues/115570 has the same symptom.
name: collector-misses-finalizer
cluster: {servers: 1, agents: 1, control-plane: lean, timing: fast-failover}
objects:
  - &owner {apiVersion: v1, kind: ConfigMap, metadata: {name: owner}}
timeline:
  - {at: 4s, delay-write: {component: garbage-collector, by: 1s}}
  - {at: 5s, delete: {configmap: owner, cascade: orphan}}
  - {at: 5500ms, skip-events: {component: controller-manager, resource: configmaps, for: 3s}}
  - {at: 7s, apply: *owner}
  - {at: 8s, delete: {configmap: owner, cascade: orphan}}
expect: {always: [cluster-converges]}
duration: 10s
