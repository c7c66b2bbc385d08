name: concurrent-removals
about: One of four servers is down, and two others are removed at once. The second removal must wait for its return.
cluster: {servers: 4, agents: 1, spares: 1}
workload: {kv: {clients: 1, keys: 1, pause: 200ms}}
timeline:
  - {at: 0s, cut: server-4}
  - {at: 6s, network: {between: [servers, servers], latency: 20ms..100ms}}
  - {at: +0ms, disk: {host: servers, slow-sync: 50ms}}
  # Each request goes to a random server, so repeating them makes it likely that two overlap.
  - {at: +1s, remove-server: server-2, wait: false}
  - {at: +0ms..200ms, remove-server: server-3, wait: false}
  - {at: +0ms..200ms, remove-server: server-3, wait: false}
  - {at: +0ms..200ms, remove-server: server-3, wait: false}
  - {at: 30s, heal: all}
expect: {always: [no-lost-ack], bounds: {write-gap: 15s}, effects: false}
duration: 32s
