import { mustParseQuantity, quantityMilliValue } from '../../api/formats/quantity.ts';
import type { HorizontalPodAutoscaler } from '../../api/types/autoscaling.ts';
import { parseTime } from '../../api/formats/time.ts';
import { findSparePods } from '../../api/pods/extra-pods.ts';
import type { Pod } from '../../api/types/pod.ts';
import { isPodReady, isPodTerminal, readyCondition } from '../../api/pods/state.ts';

/** Computes the replica count that one metric proposes (replica_calculator.go). Values are in thousandths. */

/**
 * kube-controller-manager's `--horizontal-pod-autoscaler-cpu-initialization-period`. CPU usage during startup
 * does not reflect load.
 */
const cpuInitializationPeriodMillis = 300_000;
/**
 * `--horizontal-pod-autoscaler-initial-readiness-delay`. A pod that has been unready since within this time
 * of its start counts as never ready.
 */
const initialReadinessDelayMillis = 30_000;

const noPodsMessage = 'no pods returned by selector while calculating replica count';

/** The fractional deviation from the target that causes no scaling. */
export interface Tolerances {
  readonly up: number;
  readonly down: number;
}

/** kube-controller-manager's `--horizontal-pod-autoscaler-tolerance`. */
const toleranceDefault = '0.1';

export function tolerancesOf({ spec: { behavior } }: Pick<HorizontalPodAutoscaler, 'spec'>): Tolerances {
  const toleranceOf = (text = toleranceDefault): number => quantityMilliValue(mustParseQuantity(text)) / 1000;
  return { up: toleranceOf(behavior?.scaleUp?.tolerance), down: toleranceOf(behavior?.scaleDown?.tolerance) };
}

/** One usage sample of a pod. */
export interface Sample {
  readonly value: number;
  readonly atMillis: number;
  readonly windowMillis: number;
}

export interface PodsMetric {
  readonly samples: ReadonlyMap<string, Sample>;
  /** CPU samples are ignored while a pod is starting. */
  readonly isCpu: boolean;
  readonly target: PodsTarget;
}

/** The target average per pod. */
export type PodsTarget =
  | { readonly averageValue: number }
  /** A percentage of the requests, which are given by pod name. */
  | { readonly averageUtilization: number; readonly requests: ReadonlyMap<string, number> };

export interface ScaleState {
  readonly currentReplicas: number;
  readonly pods: readonly Pod[];
  readonly tolerances: Tolerances;
  readonly nowMillis: number;
}

export interface Proposal {
  readonly replicas: number;
  readonly averageValue: number;
  readonly averageUtilization?: number;
}

/**
 * Proposes replicas from the pods' average usage. Returns an error message if that is not possible.
 *
 * Unready pods are omitted, or count as idle when scaling up. Pods without metrics count as idle when scaling
 * up and as fully used when scaling down. Neither adjustment may reverse the direction.
 */
export function replicasForPods(metric: PodsMetric, state: ScaleState): Proposal | string {
  const { currentReplicas, pods, tolerances } = state;
  if (pods.length === 0) return noPodsMessage;
  const { readyCount, unready, missing, ignored } = groupPods(metric, state);
  const values = new Map<string, number>();
  for (const [name, { value }] of metric.samples)
    if (!unready.has(name) && !ignored.has(name)) values.set(name, value);
  if (values.size === 0) return 'did not receive metrics for any targeted pods (pods might be unready)';
  const first = usageOf(values, metric.target);
  if (typeof first === 'string') return first;
  const { ratio, ...usage } = first;
  const unchanged = { replicas: currentReplicas, ...usage };
  const addsUnready = unready.size > 0 && ratio > 1;
  if (!addsUnready && missing.size === 0)
    return isWithinTolerance(ratio, tolerances)
      ? unchanged
      : { ...unchanged, replicas: Math.ceil(ratio * readyCount) };
  if (ratio < 1) for (const name of missing) values.set(name, fullUsage(name, metric.target));
  if (ratio > 1) for (const name of missing) values.set(name, 0);
  if (addsUnready) for (const name of unready) values.set(name, 0);
  const second = usageOf(values, metric.target);
  if (typeof second === 'string') return second;
  const reverses = (ratio < 1 && second.ratio > 1) || (ratio > 1 && second.ratio < 1);
  if (reverses || isWithinTolerance(second.ratio, tolerances)) return unchanged;
  const replicas = Math.ceil(second.ratio * values.size);
  const isInconsistent = second.ratio < 1 ? replicas > currentReplicas : replicas < currentReplicas;
  return isInconsistent ? unchanged : { ...unchanged, replicas };
}

/** Proposes replicas from a total value, where `target` applies to all currently ready pods together. */
export function replicasForValue(
  value: number,
  target: number,
  { currentReplicas, pods, tolerances }: ScaleState,
): number | string {
  const ratio = value / target;
  if (currentReplicas === 0) return Math.ceil(ratio);
  if (isWithinTolerance(ratio, tolerances)) return currentReplicas;
  if (pods.length === 0) return noPodsMessage;
  const spare = findSparePods(pods);
  const ready = pods.filter((pod) => pod.status?.phase === 'Running' && isPodReady(pod) && !spare.has(pod));
  return Math.ceil(ratio * ready.length);
}

/** Proposes replicas from a total value, where `target` applies to each pod. */
export function replicasForAverageValue(
  value: number,
  target: number,
  { currentReplicas, tolerances }: Pick<ScaleState, 'currentReplicas' | 'tolerances'>,
): number {
  return isWithinTolerance(value / (target * currentReplicas), tolerances)
    ? currentReplicas
    : Math.ceil(value / target);
}

function isWithinTolerance(ratio: number, { up, down }: Tolerances): boolean {
  return 1 - down <= ratio && ratio <= 1 + up;
}

/**
 * Computes the average usage. It is truncated to integers, so that the decision uses the value shown in the
 * status.
 */
function usageOf(
  values: ReadonlyMap<string, number>,
  target: PodsTarget,
): (Omit<Proposal, 'replicas'> & { readonly ratio: number }) | string {
  // The metrics can include a pod that is already gone, whose usage has no request to compare with.
  const known = [...values].filter(([name]) => 'averageValue' in target || target.requests.has(name));
  const sum = sumOf(known.map(([, value]) => value));
  const averageValue = Math.trunc(sum / known.length);
  if ('averageValue' in target) return { averageValue, ratio: averageValue / target.averageValue };
  const requested = sumOf([...values.keys()].map((name) => target.requests.get(name) ?? 0));
  if (requested === 0) return 'no metrics returned matched known pods';
  const averageUtilization = Math.trunc((sum * 100) / requested);
  return { averageValue, averageUtilization, ratio: averageUtilization / target.averageUtilization };
}

function fullUsage(name: string, target: PodsTarget): number {
  if ('averageValue' in target) return target.averageValue;
  return Math.trunc(((target.requests.get(name) ?? 0) * Math.max(100, target.averageUtilization)) / 100);
}

function sumOf(values: Iterable<number>): number {
  let sum = 0;
  for (const value of values) sum += value;
  return sum;
}

interface PodGroups {
  readonly readyCount: number;
  readonly unready: ReadonlySet<string>;
  readonly missing: ReadonlySet<string>;
  /** Terminating or finished pods, and those for whose replica another pod counts. */
  readonly ignored: ReadonlySet<string>;
}

function groupPods({ samples, isCpu }: PodsMetric, { pods, nowMillis }: ScaleState): PodGroups {
  const [unready, missing, ignored] = [new Set<string>(), new Set<string>(), new Set<string>()];
  const spare = findSparePods(pods);
  let readyCount = 0;
  for (const pod of pods) {
    const { name, deletionTimestamp } = pod.metadata;
    const sample = samples.get(name);
    if (deletionTimestamp !== undefined || isPodTerminal(pod) || spare.has(pod)) ignored.add(name);
    else if ((pod.status?.phase ?? 'Pending') === 'Pending') unready.add(name);
    else if (sample === undefined) missing.add(name);
    else if (isCpu && isStarting(pod, sample, nowMillis)) unready.add(name);
    else readyCount++;
  }
  return { readyCount, unready, missing, ignored };
}

function isStarting(pod: Pod, { atMillis, windowMillis }: Sample, nowMillis: number): boolean {
  const ready = readyCondition(pod);
  const startedMillis = parseTime(pod.status?.startTime ?? '');
  if (ready === undefined || startedMillis === undefined) return true;
  const changedMillis = parseTime(ready.lastTransitionTime ?? '') ?? 0;
  const isUnready = ready.status === 'False';
  if (nowMillis < startedMillis + cpuInitializationPeriodMillis)
    return isUnready || atMillis < changedMillis + windowMillis;
  return isUnready && changedMillis < startedMillis + initialReadinessDelayMillis;
}
