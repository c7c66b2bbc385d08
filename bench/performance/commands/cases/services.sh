# Two hours of services with autoscalers and rollouts. Each pod is scored on every node.
timed replay-services drydock bench replay --jobs 1 --policies kube-default \
  --trace "synthetic,services=$((200 * SCALE)),nodes=$((80 * SCALE)),duration=2h"
