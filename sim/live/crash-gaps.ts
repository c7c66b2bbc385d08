/** Finds the crashes of a real run that kept unsynced writes, so that a program which never syncs would pass. */

import type { Scenario } from '../scenario/scenario.ts';
import { dataEntriesOf } from '../scenario/workloads/data-workloads.ts';
import { needsOf } from './faults/fault-support.ts';
import type { RunImage } from './images/run-image.ts';
import { hasSharedClaims } from './local-plan.ts';

interface CrashFacts {
  readonly members: readonly { readonly hasCrashed: boolean }[];
  readonly agents: readonly { readonly hasCrashed: boolean }[];
  /** Whether each host has a disk of its own, which loses its unsynced writes in a crash. */
  readonly hasDisks: boolean;
  readonly images: readonly RunImage[];
}

export function findCrashGaps(
  scenario: Scenario,
  { members, agents, hasDisks, images }: CrashFacts,
): readonly string[] {
  const { cluster, workload, timeline, versions } = scenario;
  const gaps: string[] = [];
  const add = (data: string, cause: string, remedy: string): void =>
    void gaps.push(`a crash kept the unsynced writes of ${data}, because ${cause}; ${remedy}`);
  const withoutDisks = ['the disks are directories', 'run this as root, with loop devices'] as const;
  if (workload.kv !== undefined && members.some(({ hasCrashed }) => hasCrashed)) {
    if (cluster.agents === undefined)
      add('the store', 'its members are plain processes', 'write `kill`, or simulate the scenario');
    else if (!hasDisks) add('the store', ...withoutDisks);
  }
  // A stand-in stores nothing.
  if (!agents.some(({ hasCrashed }) => hasCrashed) || images.every(({ source }) => source === 'stand-in'))
    return gaps;
  const mentions = (key: RegExp): boolean => versions.some(({ object }) => key.test(JSON.stringify(object)));
  const hasClaims = mentions(/"(?:claimName|volumeClaimTemplates?)":/);
  if (!hasDisks) {
    if (hasClaims || mentions(/"hostPath":/) || dataEntriesOf(workload).length > 0)
      add('pods', ...withoutDisks);
  } else if (hasClaims && timeline.flatMap(needsOf).includes('volumes'))
    add('pods', 'claims are in memory if a step fills one', 'test `volume` in another scenario');
  else if (hasClaims && hasSharedClaims(scenario))
    add('pods', 'all claims are in one directory if one is shared', 'use only ReadWriteOnce claims');
  return gaps;
}
