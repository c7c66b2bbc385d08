import { parseTime } from '../../api/formats/time.ts';
import { isPlannedStop } from '../../api/nodes/planned-stop.ts';
import type { Lease } from '../../api/types/coordination.ts';
import type { Condition } from '../../api/types/meta.ts';
import type { Node, Taint } from '../../api/types/node.ts';

export const heartbeatNamespace = 'kube-node-lease';
export const notReadyTaint = 'node.kubernetes.io/not-ready';
export const unreachableTaint = 'node.kubernetes.io/unreachable';

/** The shortest grace period after a planned stop of the kubelet. It is the default grace period of Kubernetes. */
const plannedStopGraceMillis = 50_000;

/** What every node has left under a new leader, because its kubelet may have been connected to the lost server. */
const reconnectMillis = 3000;

/** A node's last heartbeat, and when it was observed by the local monotonic clock. */
export interface Heartbeat {
  readonly uid: string;
  /** The timestamps that the node wrote. They are only compared for changes, never interpreted. */
  readonly fingerprint: string;
  readonly seenMillis: number;
  readonly isPlannedStop: boolean;
}

/** Returns the updated heartbeat. Any change to the node's timestamps counts as a heartbeat now. */
export function observeHeartbeat(
  before: Heartbeat | undefined,
  node: Node,
  lease: Lease | undefined,
  nowMillis: number,
): Heartbeat {
  const { uid } = node.metadata;
  const fingerprint = JSON.stringify([
    lease?.spec.renewTime,
    isPlannedStop(lease),
    conditionOf(node, 'Ready')?.lastHeartbeatTime,
  ]);
  return before?.uid === uid && before.fingerprint === fingerprint
    ? before
    : { uid, fingerprint, seenMillis: nowMillis, isPlannedStop: isPlannedStop(lease) };
}

/** Backdates a new leader's first observation of a node to `leaseSeenMillis`, when it first saw this Lease. */
export function backdateHeartbeat(
  first: Heartbeat,
  node: Node,
  lease: Lease,
  leaseSeenMillis: number,
  { graceMillis }: HealthLimits,
): Heartbeat {
  // A later status is a heartbeat too. Both timestamps are from the node's own clock.
  const reportedMillis = parseTime(conditionOf(node, 'Ready')?.lastHeartbeatTime ?? '');
  const renewedMillis = parseTime(lease.spec.renewTime ?? '');
  if (reportedMillis === undefined || renewedMillis === undefined) return first;
  const lastMillis = leaseSeenMillis + Math.max(0, reportedMillis - renewedMillis);
  const silentMillis = Math.min(first.seenMillis - lastMillis, graceMillis - reconnectMillis);
  return silentMillis > 0 ? { ...first, seenMillis: first.seenMillis - silentMillis } : first;
}

export interface HealthLimits {
  readonly graceMillis: number;
  readonly startupGraceMillis: number;
}

/** Reports whether the node has exceeded its grace period without a heartbeat. */
export function isUnresponsive(
  node: Node,
  heartbeat: Heartbeat,
  nowMillis: number,
  limits: HealthLimits,
): boolean {
  const hasReported = conditionOf(node, 'Ready') !== undefined;
  const silentMillis = nowMillis - heartbeat.seenMillis;
  if (heartbeat.isPlannedStop && silentMillis <= plannedStopGraceMillis) return false;
  return silentMillis > (hasReported ? limits.graceMillis : limits.startupGraceMillis);
}

const reportedConditions = ['Ready', 'MemoryPressure', 'DiskPressure', 'PIDPressure'] as const;

/** Returns the conditions of an unresponsive node, set to Unknown. Returns undefined if they already are. */
export function unknownConditions(node: Node, nowTime: string): readonly Condition[] | undefined {
  const before = node.status?.conditions ?? [];
  const unknown = reportedConditions.map((type): Condition => {
    const condition = before.find((each) => each.type === type);
    if (condition?.status === 'Unknown') return condition;
    return {
      ...condition,
      type,
      status: 'Unknown',
      reason: condition === undefined ? 'NodeStatusNeverUpdated' : 'NodeStatusUnknown',
      message:
        condition === undefined
          ? 'Kubelet never posted node status.'
          : 'Kubelet stopped posting node status.',
      lastTransitionTime: nowTime,
    };
  });
  if (unknown.every((condition) => before.includes(condition))) return undefined;
  const others = before.filter(({ type }) => !reportedConditions.some((each) => each === type));
  return [...unknown, ...others];
}

/** Condition type, status and the key of the NoSchedule taint that they cause. */
const taintOfCondition: readonly (readonly [string, Condition['status'], string])[] = [
  ['Ready', 'False', notReadyTaint],
  ['Ready', 'Unknown', unreachableTaint],
  ['MemoryPressure', 'True', 'node.kubernetes.io/memory-pressure'],
  ['DiskPressure', 'True', 'node.kubernetes.io/disk-pressure'],
  ['PIDPressure', 'True', 'node.kubernetes.io/pid-pressure'],
  ['NetworkUnavailable', 'True', 'node.kubernetes.io/network-unavailable'],
];

const cordonTaint = 'node.kubernetes.io/unschedulable';
const managedNoScheduleKeys: ReadonlySet<string> = new Set([
  ...taintOfCondition.map(([, , key]) => key),
  cordonTaint,
]);
const managedNoExecuteKeys: ReadonlySet<string> = new Set([notReadyTaint, unreachableTaint]);

/**
 * Returns the taints that the node's conditions require, preserving unrelated ones, or undefined if nothing
 * changes. NoExecute taints are included only with `evict`.
 */
export function nextTaints(node: Node, evict: boolean, nowTime: string): readonly Taint[] | undefined {
  const before = node.spec.taints ?? [];
  const desired: Pick<Taint, 'key' | 'effect'>[] = [];
  for (const [type, status, key] of taintOfCondition) {
    // A node that has not reported yet is not ready.
    if ((conditionOf(node, type)?.status ?? (type === 'Ready' ? 'False' : 'Unknown')) !== status) continue;
    desired.push({ key, effect: 'NoSchedule' });
    if (evict && managedNoExecuteKeys.has(key)) desired.push({ key, effect: 'NoExecute' });
  }
  if (node.spec.unschedulable === true) desired.push({ key: cordonTaint, effect: 'NoSchedule' });
  const isManaged = ({ key, effect }: Taint): boolean =>
    (effect === 'NoSchedule' && managedNoScheduleKeys.has(key)) ||
    (effect === 'NoExecute' && managedNoExecuteKeys.has(key));
  const isDesired = (taint: Taint): boolean => desired.some((each) => isSameTaint(each, taint));
  const kept = before.filter((taint) => !isManaged(taint) || isDesired(taint));
  const added = desired
    .filter((taint) => !before.some((each) => isSameTaint(each, taint)))
    .map((taint): Taint => (taint.effect === 'NoExecute' ? { ...taint, timeAdded: nowTime } : taint));
  return kept.length === before.length && added.length === 0 ? undefined : [...kept, ...added];
}

/** Reports whether the node has a not-ready or unreachable NoExecute taint. */
export function hasEvictionTaint({ spec }: Node): boolean {
  return (spec.taints ?? []).some(
    ({ key, effect }) => effect === 'NoExecute' && managedNoExecuteKeys.has(key),
  );
}

function isSameTaint(a: Pick<Taint, 'key' | 'effect'>, b: Pick<Taint, 'key' | 'effect'>): boolean {
  return a.key === b.key && a.effect === b.effect;
}

function conditionOf(node: Node, type: string): Condition | undefined {
  return node.status?.conditions?.find((condition) => condition.type === type);
}

/** Returns the taints that the node lacks for its pressure conditions. */
export function missingPressureTaints(node: Node): readonly Taint[] {
  return taintOfCondition
    .filter(([type, status]) => type.endsWith('Pressure') && conditionOf(node, type)?.status === status)
    .map(([, , key]): Taint => ({ key, effect: 'NoSchedule' }))
    .filter(({ key, effect }) => !node.spec.taints?.some((one) => one.key === key && one.effect === effect));
}
