import type { ClusterState } from '../../cluster/cluster-state.ts';
import type { Checker, FactType, Observation, Violation } from '../../cluster/observations.ts';
import type { Discrepancy, Snapshot } from '../checkers/cluster/convergence/snapshot.ts';
import { accessRules } from './access.ts';
import { kubeletRules } from './kubelet.ts';
import { objectRules } from './objects.ts';
import { withRequirement } from './rule.ts';
import { schedulingRules } from './scheduling.ts';
import { writesWhatItRead } from './versions.ts';
import { workloadRules } from './workloads.ts';
import { WriteChecker } from './write-rule.ts';

/** Likely causes come before their effects. */
const rules = [
  ...kubeletRules,
  ...schedulingRules,
  ...workloadRules,
  ...objectRules,
  ...accessRules,
  writesWhatItRead,
];

export const writeRules = rules.filter((rule) => 'check' in rule);
export const goals = rules.filter((rule) => 'find' in rule);

/** Returns what keeps a cluster from counting as converged. */
export function discrepanciesOf(snapshot: Snapshot): readonly Discrepancy[] {
  return goals.flatMap(({ isPublic, find }) => (isPublic ? [...find(snapshot)] : []));
}

/** Runs all write rules in a cluster. Scenarios list only this name, so that the rules' names can change. */
export class AllWriteRules implements Checker {
  readonly name = 'component-rules';
  readonly factTypes: readonly FactType[] = ['object-changed'];
  readonly #checkers = writeRules.map((rule) => new WriteChecker(rule));

  get exercised(): boolean {
    return this.#checkers.some(({ exercised }) => exercised);
  }

  observe(fact: Observation, state: ClusterState): Violation | undefined {
    const violation = this.#checkers.map((checker) => checker.observe(fact, state)).find(Boolean);
    return violation && { ...withRequirement(violation), checker: this.name };
  }
}
