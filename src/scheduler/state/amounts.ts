import type { Totals } from '../../api/pods/totals.ts';
import {
  mustParseQuantity,
  quantityMilliValue,
  quantityValue,
  type Quantity,
} from '../../api/formats/quantity.ts';
import type { ResourceList } from '../../api/types/node.ts';

/** The two resources that every pod uses, and that scoring considers by default. */
export interface CpuAndMemory {
  readonly milliCpu: number;
  readonly memoryBytes: number;
}

/**
 * Resource amounts as integers (kube: framework.Resource). CPU and memory are fields, because every cycle
 * reads them for every node. Other resources are keyed by name, in their own units.
 */
export interface Amounts extends CpuAndMemory {
  readonly others: Readonly<Record<string, number>>;
}

/** A mutable sum of amounts. */
export class RunningTotal implements Amounts {
  milliCpu = 0;
  memoryBytes = 0;
  readonly others: Record<string, number> = {};

  add(amounts: Amounts, sign: 1 | -1 = 1): void {
    this.milliCpu += sign * amounts.milliCpu;
    this.memoryBytes += sign * amounts.memoryBytes;
    for (const name in amounts.others) {
      this.others[name] = amountNamed(this.others, name) + sign * amountNamed(amounts.others, name);
    }
  }
}

/** Converts quantities to amounts, rounding up to whole millicores and bytes. */
export function amountsOf(quantities: Totals): Amounts {
  const others: Record<string, number> = {};
  let milliCpu = 0;
  let memoryBytes = 0;
  for (const [name, quantity] of quantities) {
    if (name === 'cpu') milliCpu = quantityMilliValue(quantity);
    else if (name === 'memory') memoryBytes = quantityValue(quantity);
    else others[name] = quantityValue(quantity);
  }
  return { milliCpu, memoryBytes, others };
}

/** Converts a ResourceList from the API. */
export function listedAmounts(list: ResourceList): Amounts {
  return amountsOf(
    new Map(Object.entries(list).map(([name, text]): [string, Quantity] => [name, mustParseQuantity(text)])),
  );
}

/** Returns the amount of a named resource, or 0 if it is absent. */
export function amountNamed(others: Amounts['others'], name: string): number {
  // A resource may have the name of an inherited property, such as "constructor".
  return Object.hasOwn(others, name) ? others[name]! : 0;
}
