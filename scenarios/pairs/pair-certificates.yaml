# The kubelets' client certificates expire before they are renewed. A kubelet needs a valid one to request the next,
# so all nodes become NotReady and stay so.
# Source: https://github.com/kubernetes/kubernetes/issues/78758
name: pair-certificates
about: The certificates of all kubelets expire, and the nodes stay NotReady.
cluster: {servers: 1, agents: 2, timing: fast}
objects:
  - file: ../manifests/hello.yaml
timeline:
  - {at: 10s, expire-certificates: {host: agents, repair: false}}
expect:
  finally:
    - cel: "nodes.all(n, n.hasCondition('Ready'))"
  within: 20s
duration: 40s
remedy:
  about: Nodes whose certificates have expired rejoin with a new token.
  timeline:
    - {when: {cel: "nodes.all(n, !n.hasCondition('Ready'))"}, rejoin: agents}
