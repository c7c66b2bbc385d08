import type { JsonMap } from '../api/formats/json.ts';
import { podTotals } from '../api/pods/totals.ts';
import {
  addQuantities,
  mustParseQuantity,
  quantityMilliValue,
  type Quantity,
} from '../api/formats/quantity.ts';
import type { ResourceList } from '../api/types/node.ts';
import type { Pod } from '../api/types/pod.ts';

const shownResources = ['cpu', 'memory'];

/** Sums the CPU and memory requests of the pods. */
export function sumRequests(pods: readonly Pod[]): ReadonlyMap<string, Quantity> {
  const sums = new Map(shownResources.map((name) => [name, mustParseQuantity('0')]));
  for (const { spec } of pods) {
    const totals = podTotals(spec as unknown as JsonMap, 'requests');
    for (const name of shownResources) {
      const amount = totals.get(name);
      if (amount !== undefined) sums.set(name, addQuantities(sums.get(name)!, amount));
    }
  }
  return sums;
}

/** Formats requests as a share of the allocatable resources, such as `40 % of 4 cpu, 12 % of 32Gi memory`. */
export function formatRequests(amounts: ReadonlyMap<string, Quantity>, allocatable: ResourceList): string {
  return [...amounts]
    .flatMap(([name, amount]) => {
      const all = allocatable[name];
      if (all === undefined) return [];
      const share =
        (100 * quantityMilliValue(amount)) / Math.max(1, quantityMilliValue(mustParseQuantity(all)));
      return [`${Math.round(share)} % of ${all} ${name}`];
    })
    .join(', ');
}
