name: missed-deletion
about: A pod is deleted while the controllers' watch is about to expire.
cluster: {servers: 1, agents: 1, timing: fast-failover}
objects:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 2
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec:
          containers: [{name: main, image: web}]
  - {apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80}]}}
timeline:
  - {when: {pods-running: {count: 2}}, skip-events: {component: controller-manager, resource: pods, for: 2s}}
  - {at: +0s, evict: {pods: {app: web}, count: 1}}
  - {at: +3s, heal: all}
expect: {always: [cluster-converges]}
duration: 1s
