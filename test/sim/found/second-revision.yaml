# A DaemonSet was deleted and created again. Its first revision name was still taken, and became free while the
# controller's caches lagged. The controller created a second revision of the template, and replaced the new pod.
# Run with seed 1.
name: second-revision
cluster: {servers: 1, agents: 1}
objects:
  - &logs
    apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: logs}
    spec:
      selector: {matchLabels: {app: logs}}
      template: {metadata: {labels: {app: logs}}, spec: {containers: [{name: main, image: logs}]}}
timeline:
  - {at: 4s, lag-informer: {component: controller-manager, resource: controllerrevisions, for: 4s}}
  - {at: +0s, delay-write: {component: garbage-collector, resource: controllerrevisions, by: 300ms}}
  - {at: +0s, reject-write: {component: daemonset, resource: daemonsets/status, count: 12}}
  - {at: +0s, delete: {daemonset: logs}}
  - {at: +100ms, apply: *logs}
expect: {always: [daemonset-rules, cluster-converges]}
duration: 10s
