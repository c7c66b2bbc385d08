name: outage-slow-disk-remedy
about: With a longer Lease, the controllers keep working on a slow disk.
cluster:
  servers: 1
  agents: [{count: 2, zone: a}]
  timing: default
  leader-election: {lease-duration: 60s, renew-deadline: 40s, retry-period: 5s}
objects: [{file: ../manifests/web.yaml}]
timeline:
  - {at: 15s, disk: {host: servers, slow-sync: 6s}}
  - {at: 45s, scale: {deployment: web, replicas: 4}}
expect:
  finally: [{pods-running: {count: 4, labels: {app: web}}}]
  within: 2m
duration: 50s
