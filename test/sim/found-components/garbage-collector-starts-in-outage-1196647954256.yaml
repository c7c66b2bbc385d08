# A collector that starts during a long outage waits for its caches before it orphans dependents.
name: garbage-collector-starts-in-outage
component: garbage-collector
settings:
  variant: 2
timeline:
  - {at: 0ms, create: {resource: clusterroles, object: {metadata: {name: a, finalizers: [orphan], labels: {tier: a}}, aggregationRule: {clusterRoleSelectors: [{matchExpressions: [{key: app, operator: In, values: [a]}]}, {matchLabels: {app: web}}]}}}}
  - {at: 0ms, create: {resource: clusterroles, object: {metadata: {name: b, finalizers: [foregroundDeletion], labels: {tier: b}}, aggregationRule: {clusterRoleSelectors: [{matchLabels: {app: web}}]}}}}
  - {at: 0ms, create: {resource: widgets, object: {metadata: {name: a, namespace: default, annotations: {a: b}}}}}
  - {at: 0ms, create: {resource: widgets, object: {metadata: {name: b, namespace: default}}}}
  - {at: 1ms, fault: {effect: fail, for: 637133ms}}
  - {at: 29ms, create: {resource: controllerrevisions, object: {revision: 3, data: {}, metadata: {name: b, namespace: default, labels: {app: web}, annotations: {a: b}}}}}
  - {at: 49ms, own: {owner: 36, dependent: 42, blocks: true}}
  - {at: 50ms, create: {resource: configmaps, object: {metadata: {name: a, namespace: default, finalizers: [example.com/hold]}, binaryData: {a: Yg==}, immutable: true}}}
  - {at: 50ms, create: {resource: configmaps, object: {metadata: {name: b, namespace: default, finalizers: [foregroundDeletion]}, data: {a: b}, immutable: true}}}
  - {at: 241ms, own: {owner: 3, dependent: 35, blocks: false}}
  - {at: 24028ms, delete: {resource: clusterroles, object: 4, gracePeriodSeconds: 0}}
duration: 200000ms
