# Found by the swarm: a second snapshot arrived while the first one waited behind a slow disk to be installed, and took its
# place: "the snapshot is the one that was received". Seed 23.
name: snapshot-while-one-waits
cluster: { store: 3, tick: 50ms, snapshot-entries: 1000, catch-up-entries: 0 }
workload: { kv: { clients: 6, keys: 1, watchers: 0, pause: 5ms, mix: { get: 0, put: 4, cas: 0, delete: 0 } } }
timeline:
  [
    { at: 4179ms, disk: { host: server-2, slow-sync: 2284ms }, else: skip },
    { at: 6589ms, mend: servers, else: skip },
  ]
expect:
  {
    always:
      [
        election-safety,
        log-matching,
        state-machine-safety,
        leader-completeness,
        no-lost-ack,
        linearizable,
        watch-gap-free,
      ],
    liveness: 20s,
    finally: [{ converged: true }],
    within: 20s,
  }
duration: 10000ms
