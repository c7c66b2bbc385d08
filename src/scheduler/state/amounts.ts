import type { Totals } from '../../api/pods/totals.ts';
import {
  mustParseQuantity,
  quantityMilliValue,
  quantityValue,
  type Quantity,
} from '../../api/formats/quantity.ts';
import type { ResourceList } from '../../api/types/node.ts';

/** The two resources that every pod uses, and so the two that scores look at. */
export interface CpuAndMemory {
  readonly milliCpu: number;
  readonly memoryBytes: number;
}

/**
 * Amounts of resources as whole numbers (kube: framework.Resource). CPU and memory are fields, for they are read for
 * every node in every cycle; all others are by name, in their own units.
 */
export interface Amounts extends CpuAndMemory {
  readonly others: Readonly<Record<string, number>>;
}

/** Amounts that a cache adds to and takes from. */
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

/** Rounded up: 0.1m of CPU is 1m, 100m of a byte is 1. */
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

/** As an object of the API lists them. */
export function listedAmounts(list: ResourceList): Amounts {
  return amountsOf(
    new Map(Object.entries(list).map(([name, text]): [string, Quantity] => [name, mustParseQuantity(text)])),
  );
}

/** 0 if there is none of that name. */
export function amountNamed(others: Amounts['others'], name: string): number {
  // A resource may be called what every object inherits: "constructor".
  return Object.hasOwn(others, name) ? others[name]! : 0;
}
