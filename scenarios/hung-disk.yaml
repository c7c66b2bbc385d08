# The disk of the store's leader hangs, while its process keeps sending heartbeats. Later, the same happens to a follower.
name: hung-disk
about: A server whose disk hangs gives up its roles and its endpoint, and returns when the disk does.
cluster: {servers: 3, agents: 2, suspicion: true, timing: default}
timeline:
  - {at: 10s, disk: {host: leader, stall: 15s}}
  - {at: 14s, apply: {file: manifests/hello.yaml}}
  - {at: 35s, disk: {host: 'follower[0]', stall: 12s}}
expect:
  always: [leader-leases]
  eventually:
    - name: leader-withdrawn
      cel: size(object('Endpoints', 'kubernetes').subsets[0].addresses) == 2
      from: 10s
      within: 8s
    - pods-running: {count: 3, labels: {app: hello}}
      from: 10s
      within: 12s
    - name: follower-withdrawn
      cel: size(object('Endpoints', 'kubernetes').subsets[0].addresses) == 2
      from: 35s
      within: 8s
  hung-disk: 10s
  finally:
    - name: all-returned
      cel: size(object('Endpoints', 'kubernetes').subsets[0].addresses) == 3
duration: 52s
