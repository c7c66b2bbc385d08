# The remedy for outage-certificates: each node obtains new certificates with a bootstrap token.
name: outage-certificates-remedy
about: Nodes whose certificates have expired rejoin with a new token.
cluster: {servers: 1, agents: 2, timing: fast}
objects:
  - file: ../manifests/hello.yaml
timeline:
  - {at: 10s, expire-certificates: {host: agents, repair: false}}
  - {when: {cel: "nodes.all(n, !n.hasCondition('Ready'))"}, rejoin: agents}
expect:
  finally:
    - cel: "nodes.all(n, n.hasCondition('Ready'))"
  within: 20s
duration: 40s
