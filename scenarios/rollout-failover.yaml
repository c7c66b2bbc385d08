# A rolling update starts. The server that runs the controllers then loses power, and the next scheduler is cut off.
name: rollout-failover
about: A rolling update stays within its limits and completes while the controllers and the scheduler fail over.
cluster:
  timing: fast-failover
  servers: 3
  agents: [{zone: a}, {zone: b}, {zone: c}]
objects:
  - file: manifests/web.yaml
timeline:
  - when: {pods-running: {count: 3, labels: {app: web}}}
    patch: {deployment: web, merge: {spec: {template: {metadata: {labels: {version: '2'}}}}}}
  - {at: +50ms, crash: controller-leader, as: lost}
  - {at: +1s, scale: {deployment: web, replicas: 4}}
  - {at: +3s, restart: lost}
  - {at: +3s, cut: scheduler-leader}
  - {at: +0s, rollout: {restart: {deployment: web}}}
  - {at: +6s, heal: all}
expect:
  always:
    - pods-running: {at-least: 2, labels: {app: web}}
  finally:
    - pods-running: {count: 4, labels: {app: web, version: '2'}}
    - cel: 'deployments.all(d, d.status.observedGeneration == d.metadata.generation && d.status.updatedReplicas == 4 && d.status.replicas == 4)'
duration: 1s
