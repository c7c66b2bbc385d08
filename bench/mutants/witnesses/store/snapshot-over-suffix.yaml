name: snapshot-over-suffix
about: A leader collects uncommitted entries while the others commit fewer and truncate their logs.
cluster: {store: 3, tick: 50ms, snapshot-entries: 2, catch-up-entries: 0, request-timeout: 100ms}
workload: {kv: {clients: 6, keys: 3, pause: 100ms, mix: {put: 1}}}
timeline:
  - {at: 0ms, disk: {host: servers, slow-sync: 5ms}}
  - {at: +1s, cut: [leader, followers], else: skip}
  - {at: +700ms, heal: all}
  - {at: +1s, cut: [leader, followers], else: skip}
  - {at: +850ms, heal: all}
  - {at: +1s, cut: [leader, followers], else: skip}
  - {at: +700ms, heal: all}
  - {at: +1s, cut: [leader, followers], else: skip}
  - {at: +850ms, heal: all}
expect: {always: [state-machine-safety, durable-before-ack]}
duration: 8s
