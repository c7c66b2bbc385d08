# In July 2023, nodes of the UK's Ministry of Justice accepted more pods than their network plugin had addresses for,
# because prefix delegation was off. New pods stayed in ContainerCreating. A pool of one node has that node's addresses.
# Source: https://github.com/ministryofjustice/cloud-platform/blob/main/runbooks/source/incidents/2023-07-21-vpc-cni-not-allocating-ip-addresses.html.md.erb
name: pair-pod-addresses
about: A node has room for more pods than it has addresses, so new pods never start.
cluster:
  servers: 1
  control-plane: lean
  timing: default
  pools: [{name: live, min: 1, max: 1, addresses: 10.0.0.0/29}]
objects:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: app}
    spec:
      replicas: 3
      selector: {matchLabels: {app: app}}
      template:
        metadata: {labels: {app: app}}
        spec:
          containers: [{name: app, image: app}]
timeline:
  - {at: 10s, scale: {deployment: app, replicas: 10}}
expect:
  finally: [{pods-running: {count: 10}}]
  within: 20s
duration: 15s
remedy:
  about: With prefix delegation, the node has 16 times as many addresses.
  cluster: {pools: [{name: live, addresses: 10.0.0.0/25}]}
