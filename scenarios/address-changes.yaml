# Hosts get new addresses: an agent while it runs, another during a reboot, and then two of the three servers at once.
name: address-changes
about: Nodes, pod statuses and the store's membership follow when hosts change their addresses.
cluster: {servers: 3, agents: 2, timing: fast-failover}
objects:
  - file: manifests/hello.yaml
workload:
  kv: {clients: 2, keys: 3, pause: 200ms, client: grpc}
timeline:
  - {when: {pods-running: {count: 3, labels: {app: hello}}}, change-address: agent-1}
  - {at: +0ms, crash: agent-2}
  - {at: +100ms, change-address: agent-2}
  - {at: +1s, restart: agent-2}
  - {at: +7s, change-address: [leader, 'follower[0]']}
expect:
  always: [election-safety, no-lost-ack, linearizable, no-double-bind]
  bounds: {write-gap: 15s}
  finally:
    - converged: true
    - pods-running: {count: 3, labels: {app: hello}}
    - cel: "pods.all(p, p.status.hostIPs.size() == 1 && object('Node', p.spec.nodeName).status.addresses[0].address == p.status.hostIP)"
    # Agents start in 172.16.0.0/16 and servers in 172.17.0.0/24.
    - cel: "nodes.all(n, !n.status.addresses[0].address.startsWith('172.16.'))"
    - cel: "object('EndpointSlice', 'kubernetes').endpoints.filter(e, !e.addresses[0].startsWith('172.17.0.')).size() == 2"
    - cel: "certificatesigningrequests.filter(r, r.spec.signerName.endsWith('kubelet-serving') && has(r.status.certificate)).size() >= 2"
  within: 60s
duration: 15s
