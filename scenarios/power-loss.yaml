# All servers lose power three times while clients write. No acknowledged write may be lost. Each server
# restarts with only what its disk had synced, and possibly a torn last record.
name: power-loss
about: All servers repeatedly lose power at once, with frequent snapshots and small log segments.
cluster: {servers: 3, agents: 2, snapshot-entries: 200, catch-up-entries: 50, segment-bytes: 65536, timing: fast-failover}
objects:
  - file: manifests/hello.yaml
workload:
  kv: {clients: 4, keys: 3, watchers: 2, mix: {get: 3, put: 5, cas: 1, delete: 1}}
timeline:
  - {when: {pods-running: {count: 3, labels: {app: hello}}}, crash: servers}
  - {at: +500ms, restart: servers}
  - {when: {leader: present}, scale: {rc: hello, replicas: 5}}
  # Slow syncs leave writes in the page cache when the power fails.
  - {at: +700ms, disk: {host: servers, slow-sync: 500ms}}
  - {at: +300ms, crash: servers}
  - {at: +0s, clear-faults: all}
  - {at: +2s, restart: servers}
  # One server restarts late, after the others have compacted the entries that it needs.
  - {when: {leader: present}, crash: 'follower[0]', as: late}
  - {at: +6s, crash: servers}
  - {at: +100ms, restart: servers}
expect:
  always:
    - election-safety
    - log-matching
    - state-machine-safety
    - leader-completeness
    - no-lost-ack
    - linearizable
    - watch-gap-free
    - no-double-bind
    - no-hot-loop
  finally:
    - pods-running: {count: 5, labels: {app: hello}}
    - processes-running: {count: 5}
  within: 60s
duration: 30s
