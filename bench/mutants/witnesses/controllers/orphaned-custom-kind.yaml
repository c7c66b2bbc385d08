# A ConfigMap that owns a custom resource is deleted with the policy Orphan.
name: orphaned-custom-kind
component: garbage-collector
settings: { variant: 0 }
timeline:
  - { at: 0s, create: { resource: configmaps, object: { metadata: { name: a } } } }
  - { at: 0s, create: { resource: widgets, object: { metadata: { name: b } } } }
  - { at: 1s, own: { owner: 0, dependent: 1, blocks: true } }
  - { at: 5s, delete: { resource: configmaps, object: default/a, propagationPolicy: Orphan } }
duration: 10s
