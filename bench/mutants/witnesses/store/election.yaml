name: election
about: A paused leader is replaced.
cluster: {store: 3, request-timeout: 5s}
workload: {kv: {clients: 1, keys: 1, pause: 200ms}}
timeline:
  - {when: {leader: present}, pause: {host: leader, for: 3s}}
expect: {always: [durable-before-ack]}
duration: 6s
