# Dumps with 30 pods on each node.
generate dump $((100 * SCALE)) >cluster.json
timed bench-plan drydock bench plan cluster.json --policies "$CHECKOUT/examples/cluster-plan/pack.yaml"
generate dump $((10 * SCALE)) >small.json
timed bench-plan-cheapest drydock bench plan small.json --prices 1 --cheapest --seeds 1..1
