// Compares a bin-packing policy with kube-scheduler's default on the same synthetic traces.

import { runReplay } from 'drydock/scheduling';

/** @type {import('drydock/scheduling').Policy} */
const binPacking = {
  name: 'bin-packing',
  // Prefer the fullest node, so that other nodes stay empty.
  score: (pod, node) => {
    const milliCpu = node.requested.milliCpu + pod.requests.milliCpu;
    return Math.min(100, Math.round((100 * milliCpu) / node.allocatable.milliCpu));
  },
};

for (const seed of [1, 2, 3]) {
  for (const policy of ['kube-default', binPacking]) {
    const result = await runReplay({ trace: 'synthetic,nodes=20,jobs=300,load=0.5', policy, seed });
    console.log(`seed ${seed}, ${result.policy}: ${result.metrics['nodes-on']?.toFixed(1)} nodes in use`);
  }
}
