# In April 2018, an update gave the hub of mybinder.org a leak, and it stopped responding after a number of launches.
# Here it fails at a memory limit, which the report does not have. A script also flooded the hub, but the leak outlasted
# that script's repair.
# Source: https://github.com/jupyterhub/mybinder.org-deploy/blob/main/docs/source/incident-reports/2018-04-18-cull-flood.md
name: pair-memory-leak
about: A new release leaks memory with each request, until the hub is killed.
cluster: {servers: 1, control-plane: lean, timing: default, agents: 1}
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
          containers:
            - name: hub
              image: hub
              readinessProbe: {httpGet: {port: 80}, periodSeconds: 1}
              lifecycle: {preStop: {sleep: {seconds: 2}}}
              resources: {limits: {memory: 1Gi}}
  - {apiVersion: v1, kind: Service, metadata: {name: hub}, spec: {selector: {app: hub}, ports: [{port: 80}]}}
behaviours:
  - {image: 'hub:new', start: 5s, memory: 200Mi, serve: {cpu: 10ms, leaves: {memory: 4Mi}}}
  - {image: hub, start: 5s, memory: 200Mi, serve: {cpu: 10ms}}
workload: {service: [{name: hub, rate: 10}]}
timeline:
  - at: 15s
    patch: {deployment: hub, strategic: {spec: {template: {spec: {containers: [{name: hub, image: 'hub:new'}]}}}}}
expect:
  bounds: {longest-outage: 2s}
duration: 55s
remedy:
  about: The previous image returns before the memory runs out.
  timeline:
    - {at: 25s, rollout: {undo: {deployment: hub}}}
