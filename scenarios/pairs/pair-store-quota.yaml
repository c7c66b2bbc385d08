# Milvus ran etcd without automatic compaction. After several days the database reached its quota, and writes failed
# with "database space exceeded". The quota is small here, so that seconds stand for those days.
# Source: https://github.com/milvus-io/milvus/issues/5519
name: pair-store-quota
about: The history of three keys is never compacted, so the store reaches its quota and rejects writes.
cluster: {store: 3, timing: default, quota-bytes: 16384}
workload: {kv: {clients: 3, keys: 3}}
expect:
  always: [no-lost-ack]
  bounds: {write-gap: 3s}
duration: 20s
remedy:
  about: Periodic compaction discards old revisions, so the store stays below its quota.
  # On etcd, the setting is --auto-compaction-retention.
  cluster: {auto-compaction: 2s}
