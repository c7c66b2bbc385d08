# Users of k3s report that a slow disk under etcd makes the control plane lose its leader elections, and ask for
# longer timeouts.
# Source: https://github.com/k3s-io/k3s/issues/8956
name: pair-slow-disk
about: The disk is so slow that the controllers cannot keep their Lease, so a Deployment does not scale.
cluster:
  servers: 1
  agents: [{count: 2, zone: a}]
  timing: default
objects: [{file: ../manifests/web.yaml}]
timeline:
  - {at: 15s, disk: {host: servers, slow-sync: 6s}}
  - {at: 45s, scale: {deployment: web, replicas: 4}}
expect:
  finally: [{pods-running: {count: 4, labels: {app: web}}}]
  within: 2m
duration: 50s
remedy:
  about: With a longer Lease, the controllers keep working on a slow disk.
  cluster: {leader-election: {lease-duration: 60s, renew-deadline: 40s, retry-period: 5s}}
