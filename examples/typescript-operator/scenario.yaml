name: site-operator
about: The operator is killed halfway through a resize, and later misses a change.
extensions: [./checks.ts]
cluster: {servers: 1, agents: 1, timing: default}
objects: [{file: manifests}]
controllers:
  - {name: site-operator, program: ./src/main.ts, image: example.com/site-operator}
timeline:
  - when: {cel: 'objects("ConfigMap").exists(c, c.metadata.name == "blog-1")'}
    crash-at-write: {component: site-operator, resource: configmaps, verb: create, nth: 2}
  - {at: +0s, resize: 5}
  - when: {cel: 'objects("ConfigMap").exists(c, c.metadata.name == "blog-4")'}
    skip-events: {component: site-operator, resource: sites, for: 2s}
  - {at: +0s, resize: 1}
expect:
  always: [pages-match]
  finally:
    - cel: 'objects("Site").all(s, s.status.observedGeneration == s.metadata.generation)'
duration: 1s
