import type { Checker, FactType, Observation } from '../cluster/observations.ts';
import { probes } from './registry.ts';

/** Runs all probes during one run. */
export class Probes implements Checker {
  readonly name = 'probes';
  readonly factTypes: readonly FactType[] = [...new Set(probes.flatMap(({ factTypes }) => factTypes))];
  readonly #detectors = probes.map((probe) => ({ name: probe.name, see: probe.begin() }));
  readonly #counts = new Map<string, number>();

  observe(observation: Observation): undefined {
    for (const { name, see } of this.#detectors) {
      if (see(observation)) this.#counts.set(name, (this.#counts.get(name) ?? 0) + 1);
    }
    return undefined;
  }

  finish(): undefined {
    return undefined;
  }

  /** Hit counts by probe name. Probes without hits are omitted. */
  get counts(): Readonly<Record<string, number>> {
    return Object.fromEntries(this.#counts);
  }
}
