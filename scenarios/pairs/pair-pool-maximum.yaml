# On 17 October 2017, launches on mybinder.org timed out and left their pods behind. These filled the cluster up to the
# autoscaler's maximum, so that all further launches failed. The operators deleted the pods and raised the timeout.
# Source: https://github.com/jupyterhub/mybinder.org-deploy/blob/main/docs/source/incident-reports/2017-10-17-cluster-full.md
name: pair-pool-maximum
about: Orphaned pods fill a node pool up to its maximum, and new pods stay pending.
cluster:
  servers: 1
  control-plane: lean
  timing: default
  pools: [{name: user, min: 1, max: 3, boot: 10s, capacity: {memory: 5Gi}}]
objects:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: orphan}
    spec:
      replicas: 0
      selector: {matchLabels: {app: orphan}}
      template:
        metadata: {labels: {app: orphan}}
        spec:
          containers:
            - name: orphan
              image: orphan
              resources: {requests: {memory: 2Gi}}
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: launch}
    spec:
      replicas: 0
      selector: {matchLabels: {app: launch}}
      template:
        metadata: {labels: {app: launch}}
        spec:
          containers:
            - name: launch
              image: launch
              resources: {requests: {memory: 2Gi}}
timeline:
  - {at: 5s, scale: {deployment: orphan, replicas: 6}}
  - {at: 40s, scale: {deployment: launch, replicas: 2}}
expect:
  finally: [{pods-running: {count: 2, labels: {app: launch}}}]
  within: 30s
duration: 45s
remedy:
  about: The orphaned pods are deleted, which makes room for the launches.
  timeline:
    - {at: 45s, delete: {deployment: orphan}}
