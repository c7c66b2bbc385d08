# The collector still knows the dependents in an API group that discovery reports as unavailable.
name: orphaned-during-discovery-outage
component: garbage-collector
settings: { variant: 0 }
timeline:
  - { at: 0s, create: { resource: configmaps, object: { metadata: { name: a } } } }
  - { at: 0s, create: { resource: controllerrevisions, object: { metadata: { name: b }, data: {} } } }
  - { at: 1s, own: { owner: 0, dependent: 1, blocks: true } }
  - { at: 2s, discovery-outage: 50s }
  - { at: 40s, delete: { resource: configmaps, object: default/a, propagationPolicy: Orphan } }
duration: 60s
