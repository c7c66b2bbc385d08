# Found by swarm seed 23. A second snapshot arrived while the first was waiting for a slow disk, and replaced
# it. This failed the assertion that the installed snapshot is the received one.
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
