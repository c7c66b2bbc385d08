name: ordered-statefulset
about: An ordered StatefulSet starts, is updated down to its partition, and shrinks while it retains its claims.
cluster: {servers: 1, agents: 2, timing: fast-failover}
objects:
  - apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: db}
    spec:
      replicas: 3
      updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 2}}
      volumeClaimTemplates:
        - metadata: {name: data}
          spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
      selector: {matchLabels: {app: db}}
      template: {metadata: {labels: {app: db}}, spec: {containers: [{name: main, image: db}]}}
behaviours:
  - {image: db, stop: 500ms}
timeline:
  - {when: {pods-running: {count: 3, labels: {app: db}}}, rollout: {restart: {statefulset: db}}}
  - {at: +4s, scale: {statefulset: db, replicas: 1}}
expect: {always: [statefulset-rules]}
duration: 16s
