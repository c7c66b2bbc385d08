import type { LimitValues } from '../../../src/base/limits.ts';

/** A time and one action with its value. */
export type Step = { readonly at: string } & Readonly<Record<string, unknown>>;

/** One run of one component, as plain data. */
export interface ComponentScenario {
  readonly name: string;
  readonly component: string;
  /** How many hosts run the component at the same time. Defaults to 1. */
  readonly instances?: number;
  /** The scheduling policy, as for `--policy`. Once the scenario is loaded, paths start at the working directory. */
  readonly policy?: string;
  /** What the component's generator returned. */
  readonly settings?: unknown;
  readonly limits?: LimitValues;
  readonly timeline: readonly Step[];
  /** These have the same meaning as in the scenario of a cluster. */
  readonly expect?: { readonly complete?: boolean; readonly accept?: readonly string[] };
  /** When all faults end. */
  readonly duration: string;
}

export function isComponentScenario(scenario: object): scenario is ComponentScenario {
  return 'component' in scenario;
}
