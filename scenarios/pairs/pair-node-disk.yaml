# In September 2023, the UK's Ministry of Justice moved its pods to new nodes, whose disks had 20 GB instead of 100 GB
# by mistake. The disks filled up, and pods were evicted. Here, the containers' files also stand for their images.
# Source: https://github.com/ministryofjustice/cloud-platform/blob/main/runbooks/source/incidents/2023-09-18-lack-of-diskspace.html.md.erb
name: pair-node-disk
about: A drain moves pods to a node with a smaller disk, which fills up.
cluster:
  servers: 1
  control-plane: lean
  timing: default
  agents:
    - {labels: {group: old}}
    - {labels: {group: new}, capacity: {ephemeral-storage: 20Gi}}
objects:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: app}
    spec:
      replicas: 4
      selector: {matchLabels: {app: app}}
      template:
        metadata: {labels: {app: app}}
        spec:
          containers: [{name: app, image: app}]
behaviours:
  - {image: app, uses: {disk: 6Gi}}
timeline:
  - {at: 10s, drain: {nodes: {group: old}}}
expect:
  finally: [{pods-running: {count: 4}}]
  within: 20s
duration: 15s
remedy:
  about: The new node has a disk of 100 GiB, like the old one.
  cluster: {agents: [{$match: 2, capacity: {ephemeral-storage: 100Gi}}]}
