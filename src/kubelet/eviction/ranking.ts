/**
 * Decides which pod to evict, for memory, disk space, inodes and PIDs alike. The order is that of Kubernetes, but a pod
 * is a candidate only if its eviction frees a real part of the shortage or ends the growth that causes it.
 */

import { mapOf } from '../../api/formats/json.ts';
import { quantityValue } from '../../api/formats/quantity.ts';
import { podTotals } from '../../api/pods/totals.ts';
import type { Pod } from '../../api/types/pod.ts';
import { isEvictable } from './eviction.ts';
import type { Reading } from './signals.ts';

/** An amount is negligible if it is less than this part of the amount that it is compared with. */
const realShare = 1 / 4;
/** Growing pods are the cause of a shortage if they took at least this part of what was lost since a baseline. */
const causeShare = 1 / 3;
/** Growth on a volume or within a request is stopped only if it would exhaust the resource within this time. */
const exhaustionMillisMax = 300_000;

/** A pod or a local volume, and its usage of one resource. Amounts have the unit of that resource. */
export interface Consumer {
  /** The pod's UID or the volume's path. */
  readonly key: string;
  /** The pod, or all pods that use the volume. */
  readonly pods: readonly Pod[];
  /** Evicting the pods of a volume frees nothing. */
  readonly isVolume: boolean;
  readonly used: number;
  /** The pod's request, or the size of the volume's claim. */
  readonly requested: number;
  /** The part of `used` whose growth can exhaust the node. It omits logs, which rotation bounds. */
  readonly unbounded: number;
  /** What `unbounded` was before the first measurement. */
  readonly initial: number;
}

/** An earlier measurement of a resource. */
export interface Baseline {
  readonly ageMillis: number;
  readonly available: number;
  /** The unbounded usage of each consumer, by key. */
  readonly usage: ReadonlyMap<string, number>;
}

type Amounts = Pick<Reading, 'total' | 'available' | 'threshold'>;

export function requestedBytes({ spec }: Pod, resource: string): number {
  const total = podTotals(mapOf(spec), 'requests').get(resource);
  return total === undefined ? 0 : quantityValue(total);
}

/**
 * Returns the consumers whose eviction helps, in eviction order: first those above their requests, then by ascending
 * priority, then those that grow, and then by size. The last of `baselines` is the previous measurement.
 */
export function rankForEviction(
  reading: Amounts,
  consumers: readonly Consumer[],
  baselines: readonly Baseline[],
): readonly Consumer[] {
  const { growers, isRequestGrowing } = findGrowers(reading, consumers.filter(mayStop), baselines);
  // Pods above their requests yield to a pod that grows within its own. They also share the blame for a shortage whose
  // beginning was not measured.
  const isShared = isRequestGrowing || !baselines.some(({ available }) => available >= reading.threshold);
  const holders = findHolders(reading, consumers, isShared, isRequestGrowing);
  const exceeds = ({ used, requested }: Consumer): number => Number(used > requested);
  const priorityOf = ({ pods }: Consumer): number => Math.max(...pods.map(({ spec }) => spec.priority ?? 0));
  return [...new Set([...growers.keys(), ...holders])].toSorted(
    (a, b) =>
      exceeds(b) - exceeds(a) ||
      priorityOf(a) - priorityOf(b) ||
      (growers.get(b) ?? 0) - (growers.get(a) ?? 0) ||
      freedExcessOf(b) - freedExcessOf(a),
  );
}

/** Returns the static and system pods that hold a real part of the resource above their requests, largest first. */
export function findProtectedHolders(reading: Amounts, consumers: readonly Consumer[]): readonly Consumer[] {
  const least = realShare * Math.max(reading.threshold, unrequestedOf(reading, consumers));
  return consumers
    .filter((each) => !mayStop(each) && freedExcessOf(each) >= least)
    .toSorted((a, b) => b.used - a.used);
}

/** Returns the consumers whose growth has caused the shortage, each with that growth. */
function findGrowers(
  { available, threshold }: Amounts,
  consumers: readonly Consumer[],
  baselines: readonly Baseline[],
): { readonly growers: ReadonlyMap<Consumer, number>; readonly isRequestGrowing: boolean } {
  const growers = new Map<Consumer, number>();
  let isRequestGrowing = false;
  for (const baseline of baselines) {
    const growthOf = (consumer: Consumer): number => growthSince(baseline, consumer);
    const [lost, grown] = [baseline.available - available, sumOf(consumers, growthOf)];
    if (lost <= 0 || grown < Math.max(threshold * realShare, lost * causeShare)) continue;
    const isUrgent = grown * exhaustionMillisMax >= available * baseline.ageMillis;
    for (const consumer of withoutNegligible(consumers, growthOf)) {
      const growth = growthOf(consumer);
      const freesGrowth = freedExcessOf(consumer) >= growth * realShare;
      if (!freesGrowth && !consumer.isVolume) isRequestGrowing = true;
      if (freesGrowth || (isUrgent && growthSince(baselines.at(-1)!, consumer) > 0))
        growers.set(consumer, Math.max(growth, growers.get(consumer) ?? 0));
    }
  }
  return { growers, isRequestGrowing };
}

/**
 * Returns the pods that hold a real part of the shortage above their requests: each by itself, or all together if
 * `isShared`. Unless they `mustYield`, that is also a real part of all that no request covers, including the host's use.
 */
function findHolders(
  reading: Amounts,
  consumers: readonly Consumer[],
  isShared: boolean,
  mustYield: boolean,
): readonly Consumer[] {
  // The shortage reaches to twice the threshold, because it would be almost zero when the threshold is crossed.
  const shortage = 2 * reading.threshold - reading.available;
  const least = realShare * Math.max(shortage, mustYield ? 0 : unrequestedOf(reading, consumers));
  if (!isShared) return consumers.filter((each) => mayStop(each) && freedExcessOf(each) >= least);
  if (sumOf(consumers.filter(mayStop), freedExcessOf) < least) return [];
  return withoutNegligible(consumers, freedExcessOf).filter(mayStop);
}

function mayStop({ pods }: Consumer): boolean {
  return pods.some(isEvictable);
}

function freedExcessOf({ isVolume, used, requested }: Consumer): number {
  return isVolume ? 0 : Math.max(0, used - requested);
}

function growthSince({ usage }: Baseline, { key, unbounded, initial }: Consumer): number {
  return Math.max(0, unbounded - (usage.get(key) ?? initial));
}

/** A claim is not a request here, because the scheduler reserves no space for it. */
function unrequestedOf({ total, available }: Amounts, consumers: readonly Consumer[]): number {
  const pods = consumers.filter(({ isVolume }) => !isVolume);
  return total - available - sumOf(pods, ({ used, requested }) => Math.min(used, requested));
}

function withoutNegligible(
  consumers: readonly Consumer[],
  amountOf: (consumer: Consumer) => number,
): readonly Consumer[] {
  const least = realShare * Math.max(...consumers.map(amountOf));
  return consumers.filter((each) => amountOf(each) > 0 && amountOf(each) >= least);
}

function sumOf(consumers: readonly Consumer[], amountOf: (consumer: Consumer) => number): number {
  return consumers.reduce((sum, each) => sum + amountOf(each), 0);
}
