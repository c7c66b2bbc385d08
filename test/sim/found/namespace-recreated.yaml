# A bug in the namespace controller, reproduced by seed 1. Its cache still showed a terminating namespace that had
# been removed and created again, so it deleted the content of the new one.
name: namespace-recreated
cluster: {servers: 1, agents: 1, timing: fast-failover}
objects:
  - {apiVersion: v1, kind: Namespace, metadata: {name: shop}}
timeline:
  - {at: 3s, lag-informer: {component: controller-manager, resource: namespaces, for: 3s, by: 700ms}}
  - {at: +10ms, delete: {namespaces: shop}}
  - {at: +1550ms, apply: {apiVersion: v1, kind: Namespace, metadata: {name: shop}}}
  - {at: +10ms, apply: {apiVersion: v1, kind: ConfigMap, metadata: {name: prices, namespace: shop}}}
expect: {always: [justified-deletions]}
duration: 6s
