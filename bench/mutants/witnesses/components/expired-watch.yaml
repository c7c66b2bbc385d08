name: expired-watch
about: A pod is bound while its kubelet is cut off, and the API server then restarts with an empty history.
cluster: {servers: 1, agents: 1, timing: fast-failover}
objects:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 1
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec:
          containers: [{name: main, image: web}]
timeline:
  - {when: {pods-running: {count: 1}}, cut: agent-1}
  - {at: +0s, scale: {deployment: web, replicas: 2}}
  - {at: +1s, kill: server-1}
  - {at: +100ms, restart: server-1}
  - {at: +1s, heal: all}
expect: {always: [cluster-converges]}
duration: 1s
