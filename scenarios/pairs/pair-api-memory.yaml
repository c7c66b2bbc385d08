# With Kubernetes 1.17, the restart of an API server made the kubelets list their pods from etcd, for which the other
# servers had to read all pods of the cluster each time. That killed them. Here, lists of all pods stand for those
# reads, and one server stands for the remaining ones.
# Source: https://github.com/kubernetes/kubernetes/issues/86483
name: pair-api-memory
about: All nodes list all pods at once, and the API server runs out of memory.
cluster:
  servers: 1
  control-plane: lean
  timing: default
  agents: 4
  # The costs are high, so that four nodes load the server as thousands would.
  api-server: {cpus: 2, list-cost-per-kib: 3ms, memory: 4Gi, list-memory-per-kib: 8Mi}
objects:
  - apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: node}
    spec:
      selector: {matchLabels: {app: node}}
      template:
        metadata: {labels: {app: node}}
        spec: {containers: [{name: node, image: node}]}
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: app}
    spec:
      replicas: 16
      selector: {matchLabels: {app: app}}
      template:
        metadata: {labels: {app: app}}
        spec:
          containers: [{name: app, image: app}]
timeline:
  - {at: 15s, api-load: {name: kubectl, list: namespaces, every: 500ms, for: 10s}}
  - at: +2s
    api-load: {name: relist, per-pod: {app: node}, user: kubelet, groups: ['system:masters'], list: pods, every: 250ms, for: 2s}
expect:
  bounds: {api-availability: {kubectl: 100%}}
duration: 25s
remedy:
  about: A list from the watch cache reads only the pods of its node.
  # This is the effect of https://github.com/kubernetes/kubernetes/pull/86430
  timeline:
    - {$match: 2, api-load: {field-selector: 'spec.nodeName=$(NODE_NAME)'}}
