import { listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { addQuantities, compareQuantities, mustParseQuantity } from '../formats/quantity.ts';
import type { Quantity } from '../formats/quantity.ts';
import { isSidecar } from './all-containers.ts';

/** Quantities by resource name. */
export type Totals = ReadonlyMap<string, Quantity>;

/** The resources that can be set at pod level. */
const podLevelResource = /^(cpu|memory|hugepages-.+)$/;

export interface TotalsOptions {
  /** Whether to add the pod overhead. Defaults to true. */
  readonly withOverhead?: boolean;
  /**
   * The amounts to assume for a container that does not specify a resource (NonMissingContainerRequests in
   * Kubernetes).
   */
  readonly missingDefaults?: Totals;
}

/**
 * Returns the effective requests or limits of a pod (`PodRequests`, `PodLimits`): the sum over its
 * containers, or the peak during initialization if that is higher. Init containers run one at a time, and
 * sidecars run alongside all later containers.
 */
export function podTotals(
  spec: JsonMap,
  part: 'requests' | 'limits',
  { withOverhead = true, missingDefaults = new Map() }: TotalsOptions = {},
): Totals {
  const amountsFor = (container: unknown): Totals =>
    missingDefaults.size === 0
      ? amountsOf(container, part)
      : new Map([...missingDefaults, ...amountsOf(container, part)]);
  const totals = new Map<string, Quantity>();
  for (const container of listOf(spec['containers'])) add(totals, amountsFor(container));
  const sidecars = new Map<string, Quantity>();
  const starting = new Map<string, Quantity>();
  for (const container of listOf(spec['initContainers'])) {
    const own = amountsFor(container);
    // Only this container's resources can reach a new peak. `totals` already covers the sidecars alone.
    const together = new Map<string, Quantity>();
    for (const name of own.keys()) if (sidecars.has(name)) together.set(name, sidecars.get(name)!);
    add(together, own);
    raise(starting, together);
    if (isSidecar(mapOf(container))) {
      add(totals, own);
      add(sidecars, own);
    }
  }
  raise(totals, starting);
  for (const [name, amount] of amountsOf(spec, part))
    if (podLevelResource.test(name)) totals.set(name, amount);
  if (withOverhead) {
    for (const [name, amount] of quantitiesOf(spec['overhead'])) {
      // Overhead is added only to limits that exist.
      if (part === 'requests' || totals.has(name)) add(totals, new Map([[name, amount]]));
    }
  }
  return totals;
}

/** Like `podTotals`, but ignores pod-level resources and overhead. */
export function containerTotals(
  { containers, initContainers }: JsonMap,
  part: 'requests' | 'limits',
): Totals {
  return podTotals({ containers, initContainers }, part);
}

/** Reports whether the pod specifies pod-level requests or limits. */
export function hasPodLevelResources({ resources }: JsonMap): boolean {
  return ['requests', 'limits'].some((part) => mapOf(resources)[part] !== undefined);
}

/** Returns the `requests` or `limits` of a container or a pod spec. */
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
