# Found by the cluster swarm; run it with seed 5. A pod came and went while the cache of Endpoints lagged. The
# controller compared the final state with that cache, found nothing to change, and never looked again.
name: endpoints-stay-stale
cluster: {servers: 1, agents: 1}
objects:
  - {apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80}]}}
timeline:
  - {at: 3s, lag-informer: {component: controller-manager, resource: endpoints, for: 3s}}
  - at: +0s
    apply:
      apiVersion: v1
      kind: Pod
      metadata: {name: web, labels: {app: web}}
      spec: {containers: [{name: main, image: web}]}
  - {at: 4500ms, delete: {pod: web}}
expect: {always: [cluster-converges]}
duration: 6s
