# Aggregated roles that select each other settle.
name: access-control-roles-aggregate-in-a-cycle
component: access-control
settings: {variant: 9}
timeline: [{at: 0ms, create: {resource: clusterroles, object: {metadata: {labels: {tier: a}, name: view, finalizers: [example.com/hold]}, rules: [{apiGroups: [""], resources: [pods], verbs: [get]}, {apiGroups: [""], resources: [pods], verbs: [get], resourceNames: [a]}], aggregationRule: {clusterRoleSelectors: [{matchLabels: {app: web}}]}}}}, {at: 458ms, create: {resource: clusterroles, object: {metadata: {labels: {}, name: "y", finalizers: [example.com/hold]}, rules: [{apiGroups: [""], resources: [pods], verbs: [watch], resourceNames: [b]}], aggregationRule: {clusterRoleSelectors: [{matchExpressions: [{key: app, operator: DoesNotExist}]}]}}}}, {at: 3879ms, create: {resource: clusterroles, object: {metadata: {labels: {app: web}, name: x, finalizers: [example.com/hold]}, rules: [{apiGroups: [""], resources: [pods], verbs: [get], resourceNames: [b]}], aggregationRule: {clusterRoleSelectors: [{matchExpressions: [{key: tier, operator: DoesNotExist}]}]}}}}]
duration: 10000ms
