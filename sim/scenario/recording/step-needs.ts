/** Decides which steps of a timeline make no sense without others, so that the viewer removes them together. */

import { roleText } from '../../cluster/roles.ts';
import type { Step } from '../scenario.ts';

/** For each step, groups of earlier steps. It needs at least one step of every group. */
export type StepNeeds = readonly (readonly (readonly number[])[])[];

/** A step needs the one that defines a name which it uses, and one of the faults that it ends in the recorded run. */
export function stepNeedsOf(
  timeline: readonly Step[],
  recorded: readonly { readonly index?: number; readonly endedBy?: readonly string[] }[],
): StepNeeds {
  const endedBy = new Map(recorded.map((step) => [step.index, step.endedBy]));
  const rolesOf = ({ action, value, as }: Step): readonly string[] => [
    ...action.roles(value).map(roleText),
    ...(as === undefined ? [] : [as]),
  ];
  return timeline.map((step, i) => {
    const roles = rolesOf(step);
    const earlier = [...timeline.keys()].slice(0, i);
    const names = earlier.filter((j) => roles.includes(timeline[j]!.as ?? ''));
    // An earlier step of this kind has already ended the faults before it.
    const since = earlier.findLast(
      (j) => timeline[j]!.action === step.action && rolesOf(timeline[j]!).join() === roles.join(),
    );
    const { name } = step.action;
    const actsAs = name === 'clear-faults' && step.value === 'all' ? [name, 'heal'] : [name];
    const faults = earlier.filter(
      (j) => j > (since ?? -1) && endedBy.get(j)?.some((one) => actsAs.includes(one)),
    );
    const sameHosts = faults.filter((j) => rolesOf(timeline[j]!).some((role) => roles.includes(role)));
    return [...names.map((j) => [j]), sameHosts.length > 0 ? sameHosts : faults].filter(
      (group) => group.length > 0,
    );
  });
}

/** Returns the steps of `removed` and all that depend on them, in order. */
export function withDependents(needs: StepNeeds, removed: ReadonlySet<number>): ReadonlySet<number> {
  const all = new Set<number>();
  for (const [i, groups] of needs.entries())
    if (removed.has(i) || groups.some((group) => group.every((j) => all.has(j)))) all.add(i);
  return all;
}
