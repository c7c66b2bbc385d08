/** Gives each pool the settings of the autoscaler that the input has. */

import type { ApiObject, NewObject } from '../../../src/api/types/meta.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { plannedNodeOf } from '../agent-host.ts';
import { objectLabel, type ClusterState } from '../cluster-state.ts';
import { workloadOf } from '../pod-owner.ts';
import { readFlags } from './autoscaler-flags.ts';
import { karpenterPools, readKarpenterPool } from './karpenter-pool.ts';
import type { NodePool } from './pool.ts';
import { clusterAutoscalerDefaults, karpenterDefaults, unnamedDefaults, type Unread } from './settings.ts';
import { createGap } from '../../manifests/gap.ts';

/**
 * Returns the flags and fields that are not simulated. `own` are the running pods of autoscalers, and `skipped` the
 * NodePools that are not in the cluster, because the input lacks their definition.
 */
export function configurePools(
  pools: readonly NodePool[],
  own: readonly Pod[],
  skipped: readonly NewObject<ApiObject>[],
  state: ClusterState,
): readonly Unread[] {
  const names = pools.map(({ spec }) => spec.name);
  const objects = [...skipped, ...state.list(karpenterPools)];
  const nameOf = ({ metadata }: NewObject<ApiObject>): string =>
    objects.length === 1 && names.length === 1 ? names[0]! : (metadata.name ?? '');
  const flagsOf = (pod: Pod) => readFlags(pod, objectLabel(workloadOf(pod, state)), names);
  const flagged = own.filter((pod) => !isKarpenter(pod)).map(flagsOf);
  const unread: Unread[] = [
    ...[...flagged, ...own.filter(isKarpenter).map(flagsOf)].flatMap((flags) => flags.unread),
    ...objects
      .filter((one) => !names.includes(nameOf(one)))
      .map(({ metadata }) => ({
        gap: createGap({
          subject: `NodePool ${metadata.name} matches no pool`,
          remedy: 'give a pool its name',
        }),
        decisions: ['growth', 'removal'] as const,
      })),
  ];
  for (const pool of pools) {
    const { name, template } = pool.spec;
    const object = objects.find((one) => nameOf(one) === name);
    if (object !== undefined || (own.length > 0 && flagged.length === 0)) {
      const read = readKarpenterPool(object, {
        node: plannedNodeOf(template, name),
        size: pool.machines.size,
      });
      pool.settings = { ...karpenterDefaults, ...read.settings };
      unread.push(...read.unread);
      continue;
    }
    pool.settings = flagged.reduce(
      (settings, flags) => ({ ...settings, ...flags.settings }),
      flagged.length === 0 ? unnamedDefaults : clusterAutoscalerDefaults,
    );
    for (const { sizes } of flagged) pool.limits = { ...pool.limits, ...sizes.get(name) };
  }
  return unread;
}

function isKarpenter({ metadata, spec }: Pod): boolean {
  return /\bkarpenter\b/.test(`${metadata.name} ${spec.containers[0]?.image}`);
}
