# A controller whose retry still backs off has not settled.
name: namespace-quiet-during-backoff
component: namespace
settings:
  variant: 0
timeline:
  - {at: 6ms, create: {resource: namespaces, object: {spec: {finalizers: [example.com/hold, example.com/hold, example.com/hold]}, metadata: {name: a, annotations: {a: a}, labels: {tier: b}}}}}
  - {at: 9562ms, patch: {resource: serviceaccounts, object: 11, patch: {metadata: {finalizers: [example.com/hold]}}, type: strategic}}
  - {at: 10931ms, delete: {resource: namespaces, object: a}}
  - {at: 10949ms, stale: {resource: namespaces, for: 10s}}
  - {at: 11678ms, fault: {effect: fail, for: 70419ms, target: paths}}
duration: 60000ms
