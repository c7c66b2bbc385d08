name: claim-in-use
about: A claim is deleted while a pod uses it.
cluster: {servers: 1, agents: 1, timing: fast-failover}
objects:
  - apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: db}
    spec:
      replicas: 1
      volumeClaimTemplates:
        - metadata: {name: data}
          spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
      selector: {matchLabels: {app: db}}
      template: {metadata: {labels: {app: db}}, spec: {containers: [{name: main, image: db}]}}
timeline:
  - {when: {pods-running: {count: 1, labels: {app: db}}}, delete: {persistentvolumeclaim: data-db-0}}
expect: {always: [ownership-rules]}
duration: 5s
