about: A member that is cut off serves serializable reads from its own, stale copy.
modes: [real]
images: [etcd.tar] # ./build-image etcd etcd-server etcd-client
objects: [{file: manifests/etcd.yaml}]
workload:
  register:
    - in: {pods: {app: etcd}}
      write: etcdctl put key "$VALUE"
      read: etcdctl get key --print-value-only --consistency s
      every: 400ms
      recovery: 3s
timeline:
  - {at: 2s, cut: {pod: etcd-0}}
  - {at: +8s, heal: all}
remedy:
  about: Clients use linearizable reads, which are the default.
  workload:
    register: [{$match: 1, read: etcdctl get key --print-value-only}]
