# A server and an agent on loopback, and the commands that run pods on them.
drydock init --data-dir lab --servers 1 --agents 1 --base-port 28440 >/dev/null 2>&1
export KUBECONFIG=$PWD/lab/kubeconfig
start server drydock server --data-dir lab/server-1
start agent drydock agent --data-dir lab/agent-1
await kubectl wait node/agent-1 --for condition=Ready
timed bench-pods drydock bench pods --rounds "$SCALE"
timed status drydock status
timed check-cluster drydock check --cluster
timed console drydock console
stop agent server
