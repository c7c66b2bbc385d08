# A bug in the simulator, found by swarm seed 604667. After a write that a crash later lost, disk faults could
# corrupt the preceding acknowledged write, and the WAL mistook the damage for a torn tail.
name: corruption-before-lost-write
cluster: { store: 3, release: older, tick: 100ms, segment-bytes: 1315, backend-commit: 5s }
workload:
  {
    kv:
      {
        clients: 1,
        keys: 1,
        pause: 50ms,
        mix: { get: 2, put: 4, cas: 0, delete: 0, txn: 0, range: 1, stale: 1 },
        client: grpc,
      },
  }
timeline:
  - { at: 62ms, disk: { host: server-1, misdirect: 15% }, else: skip }
  - { at: 1530ms, upgrade: server-1, else: skip }
  - { at: 2595ms, upgrade: server-2, else: skip }
  - { at: 2889ms, disk: { host: server-3, slow-read: 72ms, slow-write: 55ms }, else: skip }
  - { at: 3239ms, upgrade: server-1, else: skip }
  - { at: 3390ms, disk: { host: server-1, read-rot: 18% }, else: skip }
  - { at: 3622ms, rare: { host: servers }, else: skip }
  - { at: 4148ms, upgrade: server-3, else: skip }
  - { at: 4344ms, disk: { host: server-1, misdirect: 0% }, else: skip }
  - {
      at: 4608ms,
      crash-point: { host: server-1, point: wal.append.before-sync, nth: 2, restart-after: 827ms },
      else: skip,
    }
  - { at: 4768ms, crash: servers, else: skip }
  - { at: 5036ms, upgrade: server-1, else: skip }
  - { at: 5104ms, upgrade: server-2, else: skip }
  - { at: 5161ms, restart: servers, else: skip }
expect:
  {
    always:
      [
        election-safety,
        log-matching,
        state-machine-safety,
        leader-completeness,
        durable-before-ack,
        monotonic,
        hash-kv-equal,
        no-lost-ack,
        linearizable,
        no-time-travel,
        watch-guarantees,
        lease-rules,
        auth-rules,
        mutual-exclusion,
        snapshots-true,
        version-rules,
      ],
    liveness: 20s,
    finally: [{ converged: true }],
    within: 20s,
  }
duration: 5000ms
