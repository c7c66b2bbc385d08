/**
 * Sizes and intervals that the simulator varies, like FoundationDB's knobs, so that a small cluster takes the code
 * paths of a large one. A limit is declared next to its use, and the swarm then searches it. In production,
 * nothing changes a limit, and reading one costs a field access.
 */

import { assert } from './assert.ts';

export interface Limit {
  /** The key in a scenario's `limits`: the component, a dot, and what is limited. */
  readonly name: string;
  /** The value in effect. Do not copy it into module state, which outlives a simulated run. */
  readonly value: number;
  readonly production: number;
  /** The swarm generates integers in this range. Every guarantee must hold for all of them. */
  readonly searched: readonly [least: number, most: number];
}

/** Values by the name of their limit. */
export type LimitValues = Readonly<Record<string, number>>;

const limits = new Map<string, Limit & { value: number }>();
let overrides: LimitValues | undefined;

/** Declares a limit. Call it at the top level of a module. */
export function defineLimit(name: string, production: number, searched: Limit['searched']): Limit {
  assert(!limits.has(name), () => `limit ${name} is defined twice`);
  const limit = { name, value: production, production, searched };
  limits.set(name, limit);
  return limit;
}

/** Returns the limits of the modules that have been loaded. */
export function definedLimits(): readonly Limit[] {
  return [...limits.values()];
}

/** Sets these limits, and resets all others. The simulator calls it whenever it starts or stops running events. */
export function overrideLimits(values: LimitValues | undefined): void {
  if (values === overrides) return;
  overrides = values;
  for (const limit of limits.values()) limit.value = values?.[limit.name] ?? limit.production;
}
