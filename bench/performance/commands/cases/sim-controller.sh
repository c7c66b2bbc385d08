# Random plans for the example operator.
operator=$CHECKOUT/examples/typescript-operator
timed sim-test-controller drydock sim test "$operator/manifests" --controller "$operator/src/main.ts" \
  --changes "$operator/changes.yaml" --faults random --seeds "1..$SCALE" --jobs 1
