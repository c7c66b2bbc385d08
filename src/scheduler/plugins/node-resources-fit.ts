import { amountNamed } from '../state/amounts.ts';
import { fields, integer, list, oneOf, text, type Decoder } from '../config/decoders.ts';
import {
  ConfigurationError,
  nodeScoreMax,
  unresolvable,
  unschedulable,
  type Plugin,
  type Verdict,
} from '../framework.ts';
import { roomForRequests } from '../state/room.ts';
import type { NodeView } from '../state/node-view.ts';
import type { PodShape } from '../state/pod-view.ts';
import { cpuAndMemory, resourceSpecs, resourceUse, type ResourceSpec } from './resources.ts';

export interface NodeResourcesFitArgs {
  /** Extended resources to exclude from the fit check, by name or by the group before the slash. */
  readonly ignoredResources?: readonly string[];
  readonly ignoredResourceGroups?: readonly string[];
  readonly scoringStrategy?: ScoringStrategy;
}

export interface ScoringStrategy {
  readonly type?: 'LeastAllocated' | 'MostAllocated' | 'RequestedToCapacityRatio';
  readonly resources?: readonly ResourceSpec[];
  readonly requestedToCapacityRatio?: { readonly shape?: Shape };
}

/**
 * A piecewise linear function from utilization in percent to a score from 0 to 10, in increasing utilization.
 */
type Shape = readonly { readonly utilization: number; readonly score: number }[];

const shape: Decoder<Shape> = (value, field) => {
  const points = list(fields({ utilization: integer(0, 100), score: integer(0, 10) }))(value, field);
  if (points.length === 0) throw new ConfigurationError(field, 'at least one point must be specified');
  return points.map(({ utilization = 0, score = 0 }, i) => {
    if (utilization <= (points[i - 1]?.utilization ?? -1)) {
      throw new ConfigurationError(
        `${field}[${i}].utilization`,
        'utilization values must be sorted in increasing order',
      );
    }
    return { utilization, score };
  });
};

export const nodeResourcesFitArgs: Decoder<NodeResourcesFitArgs> = fields({
  ignoredResources: list(text),
  ignoredResourceGroups: list(text),
  scoringStrategy: fields({
    type: oneOf('LeastAllocated', 'MostAllocated', 'RequestedToCapacityRatio'),
    resources: resourceSpecs,
    requestedToCapacityRatio: fields({ shape }),
  }),
});

/**
 * Scores one resource from 0 to 100, as an integer, given the amount that would be requested. `capacity` is
 * positive.
 */
type ResourceScorer = (requested: number, capacity: number) => number;

/** Filters nodes by free resources, and scores them with the configured strategy (fit.go). */
export function nodeResourcesFit(args: NodeResourcesFitArgs = {}): Plugin {
  const { ignoredResources = [], ignoredResourceGroups = [], scoringStrategy = {} } = args;
  const ignored = (name: string): boolean =>
    name.includes('/') &&
    (ignoredResources.includes(name) || ignoredResourceGroups.includes(name.slice(0, name.indexOf('/'))));
  return {
    name: 'NodeResourcesFit',
    reads: 'resources',
    filter: (pod, node) => checkFit(pod, node, ignored),
    room: (pod, node) => roomForRequests(node, pod.requests, ignored),
    score: scorerOf(scoringStrategy),
  };
}

/** The rejections for each combination of the common reasons, by a bit mask, so that a full node costs no allocation. */
const commonVerdicts: readonly Verdict[] = Array.from({ length: 8 }, (_, mask) => {
  const reasons = ['Too many pods', 'Insufficient cpu', 'Insufficient memory'].filter(
    (__, bit) => mask & (1 << bit),
  );
  return mask === 0 ? undefined : unschedulable(...reasons);
});

/** Returns a rejection that lists every insufficient resource (fit.go: fitsRequest). */
function checkFit({ requests }: PodShape, node: NodeView, ignored: (name: string) => boolean): Verdict {
  const { allocatable, requested } = node;
  let exceedsCapacity = false;
  let mask = node.entries.size >= node.podCountMax ? 1 : 0;
  // A zero request fits even on an overcommitted node.
  if (requests.milliCpu > 0 && requests.milliCpu > allocatable.milliCpu - requested.milliCpu) {
    mask |= 2;
    exceedsCapacity = requests.milliCpu > allocatable.milliCpu;
  }
  if (requests.memoryBytes > 0 && requests.memoryBytes > allocatable.memoryBytes - requested.memoryBytes) {
    mask |= 4;
    exceedsCapacity ||= requests.memoryBytes > allocatable.memoryBytes;
  }
  let verdict = commonVerdicts[mask];
  for (const name in requests.others) {
    const request = amountNamed(requests.others, name);
    const capacity = amountNamed(allocatable.others, name);
    if (request === 0 || request <= capacity - amountNamed(requested.others, name) || ignored(name)) continue;
    verdict = unschedulable(...(verdict?.reasons ?? []), `Insufficient ${name}`);
    exceedsCapacity ||= request > capacity;
  }
  return exceedsCapacity ? unresolvable(...verdict!.reasons) : verdict;
}

function scorerOf({
  type = 'LeastAllocated',
  resources = cpuAndMemory,
  requestedToCapacityRatio: { shape: points = [] } = {},
}: ScoringStrategy): Required<Plugin>['score'] {
  switch (type) {
    case 'LeastAllocated':
      return (pod, node) => Math.trunc(weightedMean(pod, node, resources, leastAllocated));
    case 'MostAllocated':
      return (pod, node) => Math.trunc(weightedMean(pod, node, resources, mostAllocated));
    case 'RequestedToCapacityRatio': {
      const scorer = requestedToCapacity(points);
      return (pod, node) => Math.round(weightedMean(pod, node, resources, scorer, true));
    }
  }
}

/** Prefers the node with the most left, which spreads pods (least_allocated.go). */
const leastAllocated: ResourceScorer = (requested, capacity) =>
  requested > capacity ? 0 : Math.trunc(((capacity - requested) * nodeScoreMax) / capacity);

/** Prefers the node with the least left, which packs pods (most_allocated.go). */
const mostAllocated: ResourceScorer = (requested, capacity) =>
  Math.trunc((Math.min(requested, capacity) * nodeScoreMax) / capacity);

/** Returns a scorer that interpolates between the points (requested_to_capacity_ratio.go). */
function requestedToCapacity(line: Shape): ResourceScorer {
  const points = line.map(({ utilization, score }) => ({ utilization, score: score * 10 }));
  return (requested, capacity) => {
    const utilization = requested > capacity ? 100 : Math.trunc((requested * 100) / capacity);
    const next = points.findIndex((point) => utilization <= point.utilization);
    const to = points.at(next);
    const from = points[next - 1];
    // The function is constant before the first point and after the last.
    if (next === -1 || from === undefined || to === undefined) return to?.score ?? 0;
    return (
      from.score +
      Math.trunc(
        ((to.score - from.score) * (utilization - from.utilization)) / (to.utilization - from.utilization),
      )
    );
  };
}

/** Returns the weighted mean score of the resources that the node has. `onlyPositive` omits zero scores. */
function weightedMean(
  pod: PodShape,
  node: NodeView,
  resources: readonly ResourceSpec[],
  scorer: ResourceScorer,
  onlyPositive = false,
): number {
  let sum = 0;
  let weights = 0;
  for (const { name, weight = 1 } of resources) {
    const use = resourceUse(pod, node, name, true);
    if (use === undefined) continue;
    const score = scorer(use.used + use.podRequest, use.capacity);
    if (onlyPositive && score === 0) continue;
    sum += weight * score;
    weights += weight;
  }
  return weights === 0 ? 0 : sum / weights;
}
