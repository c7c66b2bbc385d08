# A foreground deletion completes once a dependent with an invalid reference is gone.
name: collector-dependent-in-other-namespace
component: garbage-collector
settings: { variant: 0 }
timeline:
  - { at: 0s, create: { resource: configmaps, object: { metadata: { name: a, finalizers: [example.com/hold] } } } }
  - { at: 0s, create: { resource: configmaps, object: { metadata: { name: b, namespace: other } } } }
  - { at: 1s, own: { owner: 1, dependent: 0, blocks: true } }
  - { at: 2s, delete: { resource: configmaps, object: other/b, propagationPolicy: Foreground } }
  - { at: 5s, patch: { resource: configmaps, object: default/a, patch: { metadata: { finalizers: null } } } }
duration: 10s
