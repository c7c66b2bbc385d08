# In 2020, the notebooks of a class shared their nodes with a JupyterHub that had too small requests. They used up a
# node's CPU, and the hub froze. The node was also short of memory, which is not part of this scenario.
# Source: https://github.com/2i2c-org/incident-reports/blob/main/reports/2020-10-28-memory-overload.md
name: pair-starved-hub
about: The pods of users take all CPU of a node from a hub that requests none.
cluster: {servers: 1, control-plane: lean, timing: default, agents: [{capacity: {cpu: 2}}]}
objects:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: hub}
    spec:
      replicas: 1
      selector: {matchLabels: {app: hub}}
      template:
        metadata: {labels: {app: hub}}
        spec:
          containers: [{name: hub, image: hub}]
  - {apiVersion: v1, kind: Service, metadata: {name: hub}, spec: {selector: {app: hub}, ports: [{port: 80}]}}
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: notebook}
    spec:
      replicas: 0
      selector: {matchLabels: {app: notebook}}
      template:
        metadata: {labels: {app: notebook}}
        spec:
          containers:
            - name: notebook
              image: notebook
              resources: {requests: {cpu: 200m}}
behaviours:
  - {image: hub, serve: {cpu: 20ms}}
  - {image: notebook, cpu: 1}
workload: {service: [{name: hub, rate: 10}]}
timeline:
  - {at: 15s, scale: {deployment: notebook, replicas: 4}}
expect:
  bounds: {availability: 99%}
duration: 30s
remedy:
  about: With a CPU request, the hub keeps its share of a full node.
  objects:
    - kind: Deployment
      metadata: {name: hub}
      spec: {template: {spec: {containers: [{name: hub, resources: {requests: {cpu: 1}}}]}}}
