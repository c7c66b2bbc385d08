/** Finds the crashes of a real run that kept unsynced writes, so that a program which never syncs would pass. */

import { listOf, mapOf } from '../../src/api/formats/json.ts';
import { fieldAt } from '../manifests/fields.ts';
import type { Manifest } from '../manifests/manifest.ts';
import { podTemplateOf } from '../manifests/pod-templates.ts';
import type { Scenario } from '../scenario/scenario.ts';
import { dataEntriesOf } from '../scenario/workloads/data-workloads.ts';
import { needsOf } from './faults/fault-support.ts';
import type { RunImage } from './images/run-image.ts';
import { hasSharedClaims } from './local-plan.ts';
import { createGap, type Gap } from '../manifests/gap.ts';

interface CrashFacts {
  readonly members: readonly { readonly hasCrashed: boolean }[];
  readonly agents: readonly { readonly hasCrashed: boolean }[];
  /** Whether each host has a disk of its own, which loses its unsynced writes in a crash. */
  readonly hasDisks: boolean;
  readonly images: readonly RunImage[];
}

const claimField = /^(?:persistentVolumeClaim|claimName|ephemeral|volumeClaimTemplates?)$/;

export function findCrashGaps(
  scenario: Scenario,
  { members, agents, hasDisks, images }: CrashFacts,
): readonly Gap[] {
  const { cluster, workload, timeline, versions } = scenario;
  const gaps: Gap[] = [];
  const add = (data: string, cause: string, remedy: string): void =>
    void gaps.push(createGap({ subject: `a crash kept the unsynced writes of ${data}`, cause, remedy }));
  const withoutDisks = ['the disks are directories', 'run this as root, with loop devices'] as const;
  if (workload.kv !== undefined && members.some(({ hasCrashed }) => hasCrashed)) {
    if (cluster.agents === undefined)
      add('the store', 'its members are plain processes', 'write `kill`, or simulate the scenario');
    else if (!hasDisks) add('the store', ...withoutDisks);
  }
  // A stand-in stores nothing.
  if (!agents.some(({ hasCrashed }) => hasCrashed) || images.every(({ source }) => source === 'stand-in'))
    return gaps;
  const volumes = new Set(versions.flatMap(volumeFieldsOf));
  const hasClaims = volumes.values().some((field) => claimField.test(field));
  if (!hasDisks) {
    if (hasClaims || volumes.has('hostPath') || dataEntriesOf(workload).length > 0)
      add('pods', ...withoutDisks);
  } else if (hasClaims && timeline.flatMap(needsOf).includes('volumes'))
    add('pods', 'claims are in memory if a step fills one', 'test `volume` in another scenario');
  else if (hasClaims && hasSharedClaims(scenario))
    add('pods', 'all claims are in one directory if one is shared', 'use only ReadWriteOnce claims');
  return gaps;
}

/** Returns the names of the fields that give volumes to an object's pods, such as `hostPath`. */
function volumeFieldsOf(manifest: Manifest): readonly string[] {
  const template = podTemplateOf(manifest);
  // An operator may copy a volume from any part of its custom resource.
  if (template === undefined) return manifest.resource.isCustom === true ? keysIn(manifest.object) : [];
  const fields = listOf(fieldAt(template, 'spec', 'volumes')).flatMap((volume) => Object.keys(mapOf(volume)));
  const claims = listOf(fieldAt(manifest.object, 'spec', 'volumeClaimTemplates'));
  return claims.length > 0 ? [...fields, 'volumeClaimTemplates'] : fields;
}

function keysIn(value: unknown): readonly string[] {
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([key, field]) => [key, ...keysIn(field)]);
}
