import type { ClusterState } from '../../cluster/cluster-state.ts';
import type { Checker, FactType, Observation } from '../../cluster/observations.ts';
import { probes } from './registry.ts';

type Detector = (observation: Observation) => boolean;

/** Runs all probes during one run. */
export class Probes implements Checker {
  readonly name = 'probes';
  readonly factTypes: readonly FactType[] = [...new Set(probes.flatMap(({ factTypes }) => factTypes))];
  readonly #detectors = new Map<FactType, { readonly name: string; readonly see: Detector }[]>();
  readonly #counts = new Map<string, number>();
  #state: ClusterState | undefined;

  constructor() {
    for (const probe of probes) {
      const detector = { name: probe.name, see: probe.begin() };
      for (const type of probe.factTypes) this.#detectors.getOrInsert(type, []).push(detector);
    }
  }

  observe(observation: Observation, state: ClusterState): undefined {
    this.#state = state;
    for (const { name, see } of this.#detectors.get(observation.type) ?? []) {
      if (see(observation)) this.#counts.set(name, (this.#counts.get(name) ?? 0) + 1);
    }
    return undefined;
  }

  finish(): undefined {
    return undefined;
  }

  /** Hit counts by probe name, including the checkers' exemptions. Probes without hits are omitted. */
  get counts(): Readonly<Record<string, number>> {
    return { ...Object.fromEntries(this.#counts), ...this.#state?.exemptions.counts };
  }
}
