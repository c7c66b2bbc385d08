name: evictions
about: Two of three pods are evicted under a budget that allows one disruption, while the controllers lag.
cluster: {servers: 1, agents: 2, timing: fast-failover}
objects:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 3
      selector: {matchLabels: {app: web}}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: main, image: web}]}}
  - apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: {name: web}
    spec: {minAvailable: 2, selector: {matchLabels: {app: web}}}
behaviours:
  - {image: web, stop: 2s}
timeline:
  - {at: 6s, lag-informer: {component: controller-manager, resource: pods, for: 1s}}
  - {at: +10ms, evict: {pods: {app: web}, count: 1}}
  - {at: +200ms, evict: {pods: {app: web}, count: 1}}
expect: {always: [disruption-budgets]}
duration: 12s
