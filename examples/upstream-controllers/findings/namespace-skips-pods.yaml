# The pods of a namespace must be deleted before its other objects. If the request to delete them fails, the controller
# counts no remaining pods and continues, so the pods keep running without their NetworkPolicy.
#
# No upstream report is known.
name: namespace-skips-pods
cluster: {servers: 1, agents: 1, control-plane: lean, timing: fast-failover}
objects:
  - {apiVersion: v1, kind: Namespace, metadata: {name: team}}
  - apiVersion: networking.k8s.io/v1
    kind: NetworkPolicy
    metadata: {name: deny, namespace: team}
    spec: {podSelector: {}}
  - apiVersion: v1
    kind: Pod
    metadata: {name: web, namespace: team}
    spec: {containers: [{name: main, image: web}]}
timeline:
  - {at: 3s, reject-write: {component: namespace, resource: pods}}
  - {at: 4s, delete: {namespace: team}}
expect: {always: [justified-deletions]}
duration: 15s
