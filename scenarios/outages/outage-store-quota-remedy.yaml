# On etcd, the setting is --auto-compaction-retention.
name: outage-store-quota-remedy
about: Periodic compaction discards old revisions, so the store stays below its quota.
cluster: {store: 3, quota-bytes: 16384, auto-compaction: 2s}
workload: {kv: {clients: 3, keys: 3}}
expect:
  always: [no-lost-ack]
  bounds: {write-gap: 3s}
duration: 20s
