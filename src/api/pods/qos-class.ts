import { listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { parseQuantity } from '../formats/quantity.ts';
import { hasPodLevelResources } from './totals.ts';

/**
 * Returns the QoS class (`ComputePodQOS`). A pod is Guaranteed if every container has CPU and memory limits
 * equal to its requests, and BestEffort if none has any. If the pod has pod-level resources, only those
 * count.
 */
export function qosClassOf(spec: JsonMap): 'Guaranteed' | 'Burstable' | 'BestEffort' {
  const holders = hasPodLevelResources(spec)
    ? [spec]
    : [...listOf(spec['containers']), ...listOf(spec['initContainers'])];
  let requested = false;
  let guaranteed = true;
  for (const holder of holders) {
    const { requests, limits } = mapOf(mapOf(holder)['resources']);
    for (const name of ['cpu', 'memory']) {
      const limit = mapOf(limits)[name];
      const [least, most] = [positiveNanos(mapOf(requests)[name] ?? limit), positiveNanos(limit)];
      requested ||= least !== undefined || most !== undefined;
      guaranteed &&= most !== undefined && least === most;
    }
  }
  return !requested ? 'BestEffort' : guaranteed ? 'Guaranteed' : 'Burstable';
}

function positiveNanos(value: unknown): bigint | undefined {
  const quantity = parseQuantity(textOf(value));
  return quantity.ok && quantity.value.nanos > 0n ? quantity.value.nanos : undefined;
}
