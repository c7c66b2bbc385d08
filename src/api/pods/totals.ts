import { listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { addQuantities, compareQuantities, mustParseQuantity } from '../formats/quantity.ts';
import type { Quantity } from '../formats/quantity.ts';
import { isSidecar } from './all-containers.ts';

/** Amounts by the name of the resource. */
export type Totals = ReadonlyMap<string, Quantity>;

/** What a pod may say for all of its containers together; the rest is theirs alone. */
const ofWholePod = /^(cpu|memory|hugepages-.+)$/;

export interface TotalsOptions {
  /** Count what the pod's runtime costs as well. */
  readonly withOverhead?: boolean;
  /** What a container counts for that says nothing of a resource (kube: NonMissingContainerRequests). */
  readonly unsaid?: Totals;
}

/**
 * What a pod asks for, or is held to: its containers together, or more while it starts (`PodRequests`, `PodLimits`). Init
 * containers run one after another, those that are restarted beside all that follow.
 */
export function podTotals(
  spec: JsonMap,
  part: 'requests' | 'limits',
  { withOverhead = true, unsaid = new Map() }: TotalsOptions = {},
): Totals {
  const asked = (container: unknown): Totals =>
    unsaid.size === 0 ? amountsOf(container, part) : new Map([...unsaid, ...amountsOf(container, part)]);
  const totals = new Map<string, Quantity>();
  for (const container of listOf(spec['containers'])) add(totals, asked(container));
  const beside = new Map<string, Quantity>();
  const starting = new Map<string, Quantity>();
  for (const container of listOf(spec['initContainers'])) {
    const own = asked(container);
    if (isSidecar(mapOf(container))) {
      add(totals, own);
      add(beside, own);
      raise(starting, beside);
    } else {
      const together = new Map(beside);
      add(together, own);
      raise(starting, together);
    }
  }
  raise(totals, starting);
  for (const [name, amount] of amountsOf(spec, part)) if (ofWholePod.test(name)) totals.set(name, amount);
  if (withOverhead) {
    for (const [name, amount] of quantitiesOf(spec['overhead'])) {
      // A limit that is not there is not made by what the runtime costs.
      if (part === 'requests' || totals.has(name)) add(totals, new Map([[name, amount]]));
    }
  }
  return totals;
}

/** The same, whatever the pod says for itself. */
export function containerTotals(
  { containers, initContainers }: JsonMap,
  part: 'requests' | 'limits',
): Totals {
  return podTotals({ containers, initContainers }, part);
}

/** Whether the pod says anything for all of its containers together. */
export function hasBudget({ resources }: JsonMap): boolean {
  return ['requests', 'limits'].some((part) => mapOf(resources)[part] !== undefined);
}

/** `requests` or `limits` of a container, or of a pod as a whole. */
export function amountsOf(holder: unknown, part: 'requests' | 'limits'): Totals {
  return quantitiesOf(mapOf(mapOf(holder)['resources'])[part]);
}

export function quantitiesOf(list: unknown): Map<string, Quantity> {
  return new Map(Object.entries(mapOf(list)).map(([name, text]) => [name, mustParseQuantity(textOf(text))]));
}

function add(totals: Map<string, Quantity>, amounts: Totals): void {
  for (const [name, amount] of amounts) {
    const had = totals.get(name);
    totals.set(name, had === undefined ? amount : addQuantities(had, amount));
  }
}

function raise(totals: Map<string, Quantity>, amounts: Totals): void {
  for (const [name, amount] of amounts) {
    const had = totals.get(name);
    if (had === undefined || compareQuantities(had, amount) < 0) totals.set(name, amount);
  }
}
