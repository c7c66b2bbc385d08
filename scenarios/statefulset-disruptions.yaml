# The pods of a StatefulSet are disrupted one at a time: by a crash of a container, by evictions and by a restart
# of the whole set.
name: statefulset-disruptions
about: A StatefulSet with volumes keeps a quorum through a container crash, evictions and a rolling restart.
cluster: {servers: 1, agents: 3, timing: fast-failover}
objects:
  - file: manifests/database.yaml
timeline:
  - {when: {pods-running: {count: 3}}, kill-containers: {pod: db-1}}
  - {at: +3s, evict: {pods: {app: db}}}
  - {at: +3s, rollout: {restart: {statefulset: db}}}
  - {at: +200ms, kill: controller-leader, as: server}
  - {at: +1s, restart: server}
expect:
  always:
    - at-most-one-running
    - claims-stay-bound
    - pods-running: {at-least: 2}
  finally:
    - pods-running: {count: 3}
    - cel: 'statefulsets.all(s, s.status.observedGeneration == 2 && s.status.updatedReplicas == 3)'
duration: 1s
