# Each replica has its own volume, which is provisioned and deleted with it. The controllers' host crashes
# between the writes involved and is paused until it loses leadership, and one server lags. No volume may be
# bound to two claims, or deleted while it is bound.
name: volumes-crash
about: Volumes are provisioned, bound and deleted correctly by controllers that crash midway.
cluster: {servers: 3, agents: 2, timing: fast-failover}
objects:
  - apiVersion: storage.k8s.io/v1
    kind: StorageClass
    metadata: {name: local-path}
    provisioner: drydock.dev/local-path
    volumeBindingMode: WaitForFirstConsumer
  - apiVersion: v1
    kind: ReplicationController
    metadata: {name: db}
    spec:
      replicas: 3
      selector: {app: db}
      template:
        metadata: {labels: {app: db}}
        spec:
          terminationGracePeriodSeconds: 1
          containers: [{name: db, image: host, command: [pause]}]
          volumes:
            - name: data
              ephemeral: {volumeClaimTemplate: {spec: {storageClassName: local-path, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}}
timeline:
  - {at: 4s, crash-point: {host: servers, point: client.after-write, nth: 1..20, restart-after: 500ms..2s}}
  - {at: +100ms, scale: {rc: db, replicas: 6}}
  - {at: +8s, crash-point: {host: servers, point: client.before-write, nth: 1..20, restart-after: 500ms..2s}}
  - {at: +100ms, scale: {rc: db, replicas: 1}}
  - {at: +6s, cut: "follower[0]"}
  - {when: {leader: present}, pause: {host: leader, for: 8s}}
  - {at: +100ms, scale: {rc: db, replicas: 4}}
  - {at: +9s, heal: all}
expect:
  always: [claims-stay-bound, no-zombie-writes, no-double-bind, caches-forward, no-hot-loop]
  finally: [{pods-running: {count: 4, labels: {app: db}}}]
  within: 60s
duration: 30s
