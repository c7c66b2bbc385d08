# A zone loses power, with one server and one agent. During the outage an operator drains a node in another zone.
# The disruption budget holds the eviction back until the lost pod has been replaced.
name: zone-outage
about: A Deployment with a disruption budget keeps two of three pods through a zone outage and a drain.
cluster:
  timing: fast-failover
  servers: [{zone: a}, {zone: b}, {zone: c}]
  agents: [{zone: a}, {zone: b}, {count: 2, zone: c}]
objects:
  - file: manifests/web.yaml
timeline:
  - {when: {pods-running: {count: 3, labels: {app: web}}}, crash: {zone: a}}
  # Until the lost node is NotReady, the budget still counts its pod as healthy.
  - when: {cel: "!object('Node', 'agent-1').hasCondition('Ready') && poddisruptionbudgets[0].status.currentHealthy == 2"}
    drain: {zone: b}
  - {at: +5s, restart: {zone: a}}
  - {at: +1s, uncordon: {zone: b}}
expect:
  always:
    - pods-running: {at-least: 2, labels: {app: web}}
  finally:
    - pods-running: {count: 3, labels: {app: web}}
duration: 1s
