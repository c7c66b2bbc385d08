name: slow-stop
about: A pod of a Service takes 3 s to stop.
cluster: {servers: 1, agents: 1, timing: fast-failover}
behaviours: [{image: web, stop: 3s}]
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
  - {when: {pods-running: {count: 2}}, scale: {deployment: web, replicas: 1}}
expect: {always: [endpoints-match]}
duration: 1s
