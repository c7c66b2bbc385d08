# One member stores transactions of 100 keys. The benchmark `etcd` measures it under load.
export ETCDCTL_ENDPOINTS=http://127.0.0.1:28379
member=(--data-dir store --listen-client-urls $ETCDCTL_ENDPOINTS --advertise-client-urls $ETCDCTL_ENDPOINTS
  --listen-peer-urls http://127.0.0.1:28380)
start etcd drydock etcd "${member[@]}"
await etcdctl endpoint health
for batch in $(seq $((50 * SCALE))); do
  { echo && seq --format "put /items/$batch/%g $(printf %0256d 0)" 100 && echo && echo; } | etcdctl txn >/dev/null
done
etcdctl snapshot save backup.db >/dev/null 2>&1
stop etcd
start etcd-restart drydock etcd "${member[@]}"
await etcdctl endpoint health
stop etcd-restart
timed etcd-check drydock etcd check store
timed etcd-snapshot-status drydock etcd snapshot status backup.db
timed etcd-snapshot-restore drydock etcd snapshot restore backup.db --data-dir restored
