# A rolling update deletes four pods. The controller counts every event of a terminating pod as a deletion, so the
# first two alone satisfy all four expectations. With a cache that lacks the other deletions, it then picks further
# pods, although maxUnavailable is 4. The exit of the helper gives each terminating pod its second event.
#
# It also occurs on real Kubernetes 1.34.3 without leader election, if two of four deletions are a few seconds
# late, and then the events of pods. It may have been reported upstream.
name: daemonset-counts-twice
cluster: {servers: 1, agents: 10, control-plane: lean, timing: fast-failover}
behaviours: [{image: web, stop: 3s}, {image: helper, stop: 200ms}]
objects:
  - apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: web}
    spec:
      updateStrategy: {rollingUpdate: {maxUnavailable: 4}}
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: main, image: web}, {name: helper, image: helper}]}
timeline:
  - {at: 4s, delay-write: {component: daemonset, resource: pods, verb: delete, nth: 3, count: 2, by: 2s}}
  - {at: 5s, patch: {daemonset: web, merge: {spec: {template: {metadata: {labels: {version: '2'}}}}}}}
  - {at: 6s, lag-informer: {component: controller-manager, resource: pods, for: 3s}}
expect: {always: [daemonset-rules]}
duration: 10s
