# On 29 August 2025, a class logged in to a JupyterHub at once, and the nodes for its servers took ten minutes to come.
# The hub's limit on pending starts then rejected further users, which is not part of this scenario.
# Source: https://github.com/2i2c-org/incident-reports/blob/main/reports/2025-08-29-ucmerced-too-many-users-throttled.pdf
name: pair-slow-nodes
about: A class starts its servers at once, and most wait for nodes that take ten minutes.
cluster:
  servers: 1
  control-plane: lean
  timing: default
  pools: [{name: user, min: 1, max: 7, boot: 10m, capacity: {memory: 8Gi}}]
objects:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: notebook}
    spec:
      replicas: 1
      selector: {matchLabels: {app: notebook}}
      template:
        metadata: {labels: {app: notebook}}
        spec:
          containers:
            - name: notebook
              image: notebook
              resources: {requests: {memory: 2Gi}}
timeline:
  - {at: 10s, scale: {deployment: notebook, replicas: 12}}
expect:
  finally: [{pods-running: {count: 12}}]
  within: 1m
duration: 15s
remedy:
  about: A larger node has room for the class, so no server waits for a new one.
  cluster: {pools: [{name: user, capacity: {memory: 32Gi}}]}
