# Separate components create and place pods on nodes that have no kubelet.
start apiserver drydock apiserver --cert-dir lab --data-dir lab/store --bind-address 127.0.0.1 --secure-port 28443
export KUBECONFIG=$PWD/lab/admin.kubeconfig
await kubectl get --raw /readyz
for node in $(seq $((5 * SCALE))); do
  echo "---
{apiVersion: v1, kind: Node, metadata: {name: node-$node, labels: {topology.kubernetes.io/zone: zone-$((node % 3))}},
 status: {allocatable: {cpu: '8', memory: 32Gi, pods: '110'}, conditions: [{type: Ready, status: 'True'}]}}"
done | kubectl create -f - >/dev/null
kubectl taint nodes --all node.kubernetes.io/not-ready- >/dev/null
flags=(--kubeconfig "$KUBECONFIG" --secure-port 0 --leader-elect=false)
start controller-manager drydock controller-manager "${flags[@]}" --controllers '*,-nodelifecycle'
start scheduler drydock scheduler "${flags[@]}" --recording recording.jsonl --decision-log decisions.jsonl
generate application $((20 * SCALE)) | kubectl create -f - >/dev/null
placed() { (($(kubectl get pods --field-selector spec.nodeName!= -o name | wc -l) == 60 * SCALE)); }
await placed
pod=$(kubectl get pods -o jsonpath='{.items[0].metadata.name}')
timed explain-now drydock explain pod "$pod" --now
stop scheduler controller-manager apiserver
timed explain-log drydock explain pod "$pod" --log decisions.jsonl
timed bench-replay-recording drydock bench replay-recording recording.jsonl
