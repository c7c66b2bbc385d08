import { tolerates } from '../../src/api/nodes/toleration.ts';
import type { Taint } from '../../src/api/types/node.ts';
import type { PodSpec } from '../../src/api/types/pod.ts';
import { isSpot, spotLabels } from '../cluster/cloud/spot.ts';

type Label = readonly [key: string, value: string];

export interface CapacityType {
  readonly labels: Readonly<Record<string, string>>;
  readonly taints: readonly Taint[];
}

/**
 * Returns on-demand and spot capacity if a pod selects, prefers, tolerates or spreads over spot nodes. Otherwise it
 * returns one type without labels.
 */
export function capacityTypesFor(specs: readonly PodSpec[]): readonly CapacityType[] {
  const isSpotLabel = ([key, value]: Label): boolean => isSpot({ [key]: value });
  const selected = specs.flatMap(selectedLabelsOf);
  const tolerated = specs
    .flatMap(({ tolerations = [] }) => tolerations)
    .map(({ key = '', value = spotValueOf(key) }): Label => [key, value])
    .filter(isSpotLabel);
  const spot = new Map([...tolerated, ...selected.filter(isSpotLabel)]);
  if (spot.size === 0) return [{ labels: {}, taints: [] }];
  const onDemand = [...spot.keys()].flatMap((key): Label[] => {
    const value =
      selected.find((label) => label[0] === key && !isSpotLabel(label))?.[1] ?? spotLabels.get(key)?.[1];
    return value === undefined ? [] : [[key, value]];
  });
  // The user's nodes cannot have a taint that keeps out the pods which are meant for them.
  const users = specs.filter((spec) => selectedLabelsOf(spec).some(isSpotLabel));
  const taints = [...new Map(tolerated)]
    .map(([key, value]): Taint => ({ key, value, effect: 'NoSchedule' }))
    .filter((taint) =>
      users.every(({ tolerations = [] }) => tolerations.some((one) => tolerates(one, taint))),
    );
  // A pod may select on-demand nodes by another provider label than the one that other pods tolerate.
  const others = selected.filter(([key]) => spotLabels.has(key) && !spot.has(key));
  return [
    { labels: Object.fromEntries([...onDemand, ...others]), taints: [] },
    {
      labels: Object.fromEntries([...spot, ...others.map(([key]): Label => [key, spotValueOf(key)])]),
      taints,
    },
  ];
}

function spotValueOf(key: string): string {
  return spotLabels.get(key)?.[0] ?? 'true';
}

function selectedLabelsOf({
  nodeSelector = {},
  affinity,
  topologySpreadConstraints = [],
}: PodSpec): readonly Label[] {
  const {
    requiredDuringSchedulingIgnoredDuringExecution: required,
    preferredDuringSchedulingIgnoredDuringExecution: preferred = [],
  } = affinity?.nodeAffinity ?? {};
  const terms = [...(required?.nodeSelectorTerms ?? []), ...preferred.map(({ preference }) => preference)];
  return [
    ...Object.entries(nodeSelector),
    ...terms
      .flatMap(({ matchExpressions = [] }) => matchExpressions)
      .filter(({ operator }) => operator === 'In' || operator === 'Exists')
      .flatMap(({ key, values = [spotValueOf(key)] }) => values.map((value): Label => [key, value])),
    ...topologySpreadConstraints
      .filter(({ topologyKey }) => spotLabels.has(topologyKey))
      .flatMap(({ topologyKey: key }): Label[] => [
        [key, spotValueOf(key)],
        [key, spotLabels.get(key)?.[1] ?? 'false'],
      ]),
  ];
}
