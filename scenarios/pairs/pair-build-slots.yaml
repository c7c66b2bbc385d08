# On 24 March 2019, mybinder.org emptied its image cache. One popular repository took long to build, and the requests
# for it occupied all build slots, so that other builds did not start. The operators banned it for a night.
# Source: https://github.com/jupyterhub/mybinder.org-deploy/blob/main/docs/source/incident-reports/2019-03-24-r2d-upgrade.md
name: pair-build-slots
about: Slow builds of one repository take all build slots, and the quick builds wait.
cluster:
  servers: 1
  control-plane: lean
  timing: default
  agents: 1
  counters: {build-slots: {capacity: 4, exhausted: wait}}
objects:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: quick-builds}
    spec:
      replicas: 1
      selector: {matchLabels: {app: quick-builds}}
      template:
        metadata: {labels: {app: quick-builds}}
        spec:
          containers: [{name: quick-builds, image: quick-builds}]
  - {apiVersion: v1, kind: Service, metadata: {name: quick-builds}, spec: {selector: {app: quick-builds}, ports: [{port: 80}]}}
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: slow-builds}
    spec:
      replicas: 0
      selector: {matchLabels: {app: slow-builds}}
      template:
        metadata: {labels: {app: slow-builds}}
        spec:
          containers: [{name: slow-builds, image: slow-builds}]
behaviours:
  - {image: quick-builds, serve: {wait: 200ms, holds: {build-slots: 1}}}
  - {image: slow-builds, uses: {build-slots: 1}}
workload: {service: [{name: quick-builds, rate: 4, timeout: 5s}]}
timeline:
  - {at: 10s, scale: {deployment: slow-builds, replicas: 6}}
expect:
  bounds: {availability: 99%}
duration: 30s
remedy:
  about: The repository is banned after its first build has started.
  timeline:
    - {$match: scale, scale: {replicas: 1}}
