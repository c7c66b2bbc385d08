# Found by swarm seed 502228. A leader with seconds of link latency stayed in office because its heartbeats
# arrived regularly, so no write through the healthy majority finished within the request timeout.
name: slow-leader
cluster: { store: 5, tick: 100ms, segment-bytes: 20000 }
workload:
  {
    kv:
      {
        clients: 2,
        keys: 1,
        pause: 200ms,
        mix: { get: 3, put: 4, cas: 0, delete: 0, txn: 3, range: 0, stale: 0 },
        client: grpc,
      },
  }
timeline:
  [
    { at: 2961ms, clog: { host: leader, for: 1370ms }, else: skip },
    { at: 7509ms, restart: server-5, else: skip },
    { at: 8245ms, network: { host: server-2, latency: 1ms..1948ms }, else: skip },
  ]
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
duration: 10000ms
