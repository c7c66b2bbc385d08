/** The scheduling policy of a generated cluster. */

import { queuePolicies } from '../../../src/scheduler/jobs/policies/registry.ts';
import { policies } from '../../../src/scheduler/policies/registry.ts';
import type { RandomStream } from '../../engine/core/random-streams.ts';
import { generateQueuePolicy } from '../generate-queue-policy.ts';
import { count, sometimes, type Features } from './features.ts';
import { hasQueuePolicy } from './gangs.ts';
import { diskLabel, zoneLabel } from './pod-template.ts';

/** A round of a policy such as `gavel` is longer than a seed's run. */
const withoutRounds = queuePolicies.filter((each) => !('interval' in each.parameters));

export function generatePolicy(random: RandomStream, features: Features): string | undefined {
  if (hasQueuePolicy(features)) return generateQueuePolicy(random, withoutRounds);
  // These only score nodes differently, so all checkers still apply.
  if (features.has('placement policy', 0.2)) return random.pick(policies).name;
  return features.has('scheduler configuration', 0.2)
    ? JSON.stringify(generateConfiguration(random))
    : undefined;
}

function generateConfiguration(random: RandomStream): object {
  const shape = [0, 100].map((utilization) => ({ utilization, score: count(random, 0, 10) }));
  const resources = ['cpu', 'memory'].map((name) => ({ name, weight: 1 }));
  const preference = { matchExpressions: [{ key: diskLabel, operator: 'Exists' }] };
  const strategy = random.pick([
    { type: 'MostAllocated' },
    { type: 'RequestedToCapacityRatio', requestedToCapacityRatio: { shape } },
  ]);
  const pluginConfig = Object.entries({
    NodeResourcesFit: { scoringStrategy: { ...strategy, resources } },
    NodeResourcesBalancedAllocation: { resources },
    NodeAffinity: {
      addedAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 10, preference }] },
    },
    InterPodAffinity: {
      hardPodAffinityWeight: count(random, 0, 100),
      ignorePreferredTermsOfExistingPods: random.chance(0.5),
    },
    PodTopologySpread: {
      defaultingType: 'List',
      defaultConstraints: [{ maxSkew: 1, topologyKey: zoneLabel, whenUnsatisfiable: 'ScheduleAnyway' }],
    },
  })
    .filter(() => random.chance(0.7))
    .map(([name, args]) => ({ name, args }));
  const plugins = {
    ...sometimes(random, 0.5, {
      multiPoint: {
        enabled: [{ name: 'TaintToleration', weight: 1 }],
        disabled: [{ name: 'ImageLocality' }],
      },
    }),
    score: {
      enabled: [{ name: 'NodeResourcesFit', weight: count(random, 1, 5) }],
      disabled: [{ name: random.pick(['*', 'NodeAffinity', 'InterPodAffinity']) }],
    },
  };
  return {
    apiVersion: 'kubescheduler.config.k8s.io/v1',
    kind: 'KubeSchedulerConfiguration',
    profiles: [{ plugins, pluginConfig }],
  };
}
