# An agent comes back with expired certificates and a new token. On real hosts, other programs also remove the rules and
# routes of the other agent.
name: agent-repairs
about: An agent rejoins after its certificates have expired, and restores flushed rules and routes.
modes: [sim, real]
cluster: {servers: 1, agents: 2, timing: fast-failover}
objects:
  - file: manifests/hello.yaml
timeline:
  - {when: {pods-running: {count: 3, labels: {app: hello}}}, expire-certificates: agent-1}
  - {at: +1s, flush-network: {host: agent-2, what: nftables}}
  - {at: +1s, flush-network: {host: agent-2, what: routes}}
  - {at: +1s, flush-network: {host: agent-2, what: link}}
  - {at: +1s, flush-network: {host: agent-2, what: forwarding}}
  # Only an agent that has rejoined can run pods.
  - {at: +1s, drain: agent-2}
expect:
  always: [no-double-bind, no-hot-loop]
  finally:
    - converged: true
    - pods-running: {count: 3, labels: {app: hello}}
  within: 60s
duration: 10s
