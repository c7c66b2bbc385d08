about: With asynchronous replication, the promoted standby lacks what the old primary committed while it was cut off.
modes: [real]
images: [patroni.tar] # ./build-image patroni patroni postgresql-17
objects: [{file: manifests/patroni.yaml}]
workload:
  set:
    - in: {pods: {app: pg}}
      setup: psql -h primary postgres -c 'create table if not exists s (value integer)'
      add: psql -h primary postgres -c "insert into s values ($VALUE)"
      read: psql -h primary postgres -At -c 'select value from s'
      every: 200ms
      recovery: 5s
timeline:
  - {at: 3s, cut: {pods: {role: primary}}}
  - {at: +30s, heal: all}
remedy:
  about: Patroni's strict synchronous mode makes each commit wait for the standby.
  objects:
    - kind: StatefulSet
      metadata: {name: pg}
      spec: {template: {spec: {containers: [{name: patroni, env: [{name: SYNCHRONOUS, value: 'true'}]}]}}}
