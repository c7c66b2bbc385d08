import { scaleIntOrPercent } from '../../api/formats/int-or-percent.ts';
import { matchesLabelSelector } from '../../api/meta/selector.ts';
import { matchesRequiredNodeAffinity, matchesNodeSelector } from '../../api/nodes/node-selector.ts';
import { hasUntoleratedTaint, isTolerated } from '../../api/nodes/toleration.ts';
import type { Node, Toleration } from '../../api/types/node.ts';
import type { Pod, PodSpec } from '../../api/types/pod.ts';
import type { DaemonSet, DaemonSetStatus } from '../../api/types/apps.ts';
import { isPodReady, isPodTerminal, isPodTerminating, millisUntilAvailable } from '../../api/pods/state.ts';
import { oldestFirst } from './rollout.ts';
import { revisionLabel } from './template-hash.ts';

/** Decides which pods of a DaemonSet to create and delete (daemon_controller.go, update.go). */

/** Daemon pods tolerate node problems, because they may be what fixes them. */
const tolerations: readonly Toleration[] = [
  ...['not-ready', 'unreachable'].map((name) => tolerationOf(name, 'NoExecute')),
  ...['disk-pressure', 'memory-pressure', 'pid-pressure', 'unschedulable'].map((name) =>
    tolerationOf(name, 'NoSchedule'),
  ),
];

function tolerationOf(name: string, effect: 'NoExecute' | 'NoSchedule'): Toleration {
  return { key: `node.kubernetes.io/${name}`, operator: 'Exists', effect };
}

/**
 * Returns the pod spec for one node, pinned by node affinity so that the scheduler only checks that it fits.
 */
export function podSpecForNode(nodeName: string, spec: PodSpec): PodSpec {
  const { nodeAffinity, ...affinity } = spec.affinity ?? {};
  const required = nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution;
  const matchFields = [{ key: 'metadata.name', operator: 'In' as const, values: [nodeName] }];
  // An empty term matches no node. Filling in many of them would multiply the size of the pod.
  const given = required?.nodeSelectorTerms.filter((term) => Object.keys(term).length > 0);
  const terms = given?.map((term) => ({ ...term, matchFields })) ?? [{ matchFields }];
  return {
    ...spec,
    affinity: {
      ...affinity,
      nodeAffinity: {
        ...nodeAffinity,
        requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: terms },
      },
    },
    tolerations: tolerationsOf(spec),
  };
}

function tolerationsOf(spec: PodSpec): readonly Toleration[] {
  const onHost = spec.hostNetwork === true ? [tolerationOf('network-unavailable', 'NoSchedule')] : [];
  return [...tolerations, ...onHost].reduce(withToleration, spec.tolerations ?? []);
}

/** Replaces the template's toleration of the same taint, whose `tolerationSeconds` would evict the daemon. */
function withToleration(all: readonly Toleration[], added: Toleration): readonly Toleration[] {
  const isSame = ({ key, operator, effect }: Toleration): boolean =>
    key === added.key && operator === added.operator && effect === added.effect;
  return all.some(isSame) ? all.map((one) => (isSame(one) ? added : one)) : [...all, added];
}

/** Returns the node that a pod is bound or pinned to. */
export function nodeOf({ spec }: Pod): string | undefined {
  const terms =
    spec.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms ?? [];
  return spec.nodeName ?? terms[0]?.matchFields?.find(({ key }) => key === 'metadata.name')?.values?.[0];
}

/**
 * Reports whether the node should run the daemon. With `hasExistingPod`, NoSchedule taints are ignored for an
 * existing pod.
 */
export function shouldRunOn(
  { spec: { template } }: { readonly spec: { readonly template: Pick<Pod, 'spec'> } },
  node: Node,
  hasExistingPod: boolean,
): boolean {
  const { spec } = template;
  const identity = { name: node.metadata.name, labels: node.metadata.labels ?? {} };
  if (spec.nodeName !== undefined && spec.nodeName !== identity.name) return false;
  if (
    !matchesNodeSelector(spec.nodeSelector ?? {}, identity) ||
    !matchesRequiredNodeAffinity(spec.affinity?.nodeAffinity, identity)
  )
    return false;
  const taints = node.spec.taints ?? [];
  if (taints.length === 0) return true;
  const tolerated = tolerationsOf(spec);
  if (!hasExistingPod) return !hasUntoleratedTaint(tolerated, taints);
  return taints.every((taint) => taint.effect !== 'NoExecute' || isTolerated(taint, tolerated));
}

/** Reports whether a node has just what it should have: one available pod of the current template, or none. */
export function isSettled(
  set: DaemonSet,
  node: Node | undefined,
  pods: readonly Pod[],
  hash: string,
  nowMillis: number,
): boolean {
  if (node === undefined || !shouldRunOn(set, node, false)) return pods.length === 0;
  const [pod] = pods;
  if (pod === undefined || pods.length > 1 || isPodTerminal(pod) || isPodTerminating(pod)) return false;
  return (
    pod.metadata.labels?.[revisionLabel] === hash &&
    matchesLabelSelector(set.spec.selector, pod.metadata.labels) &&
    millisUntilAvailable(pod, set.spec.minReadySeconds ?? 0, nowMillis) === 0
  );
}

/** The nodes that are not settled, and their pods. */
export interface DaemonPlacement {
  readonly nodes: readonly Node[];
  readonly pods: readonly Pod[];
  /** The number of other nodes that run the daemon. */
  readonly settled: number;
}

export interface DaemonSteps {
  /** Names of the nodes that need a new pod. */
  readonly create: readonly string[];
  readonly remove: readonly Pod[];
}

/**
 * Returns the pods to create and delete now. `hash` identifies the current template, and `nowMillis` is wall
 * time.
 */
export function nextSteps(
  set: DaemonSet,
  { nodes, pods, settled }: DaemonPlacement,
  hash: string,
  nowMillis: number,
): DaemonSteps {
  const byNode = groupByNode(pods);
  const create: string[] = [];
  const remove: Pod[] = [];
  const isAvailable = (pod: Pod): boolean =>
    !isPodTerminating(pod) && millisUntilAvailable(pod, set.spec.minReadySeconds ?? 0, nowMillis) === 0;
  const { type = 'RollingUpdate', rollingUpdate = {} } = set.spec.updateStrategy ?? {};
  const eligible = settled + nodes.filter((node) => shouldRunOn(set, node, false)).length;
  const surge = type === 'OnDelete' ? 0 : scaleIntOrPercent(rollingUpdate.maxSurge ?? 0, eligible, Math.ceil);
  const unavailableMax = scaleIntOrPercent(rollingUpdate.maxUnavailable ?? 1, eligible, Math.ceil);
  /** Nodes whose only daemon pod has an old template. */
  const old: { readonly node: Node; readonly pod: Pod }[] = [];
  let unavailable = 0;
  let surging = 0;
  let available = settled;
  for (const node of nodes) {
    const { name } = node.metadata;
    const own = byNode.get(name) ?? [];
    byNode.delete(name);
    // Terminated pods are deleted, and replaced afterwards.
    remove.push(...own.filter((pod) => isPodTerminal(pod) && !isPodTerminating(pod)));
    const alive = own.filter((pod) => !isPodTerminal(pod) && !isPodTerminating(pod));
    if (!shouldRunOn(set, node, alive.length > 0)) {
      remove.push(...alive);
      continue;
    }
    // With a surge, a replacement need not wait until its predecessor has stopped.
    if (own.every((pod) => isPodTerminating(pod) && (surge > 0 || isPodTerminal(pod)))) create.push(name);
    const [newPods, oldPods] = [true, false].map((isNew) =>
      alive.filter((pod) => (pod.metadata.labels?.[revisionLabel] === hash) === isNew).toSorted(byPrecedence),
    ) as [Pod[], Pod[]];
    remove.push(...newPods.slice(1), ...oldPods.slice(1));
    if (alive.some(isAvailable)) available++;
    else unavailable++;
    if (oldPods[0] === undefined) continue;
    if (newPods[0] === undefined) old.push({ node, pod: oldPods[0] });
    // The old pod is of no use once the surge pod is available, or while it is not ready itself.
    else if (isAvailable(newPods[0]) || (surge > 0 && !isPodReady(oldPods[0]))) remove.push(oldPods[0]);
    else surging++;
  }
  // Delete the pods of nodes that no longer exist.
  for (const orphaned of byNode.values()) remove.push(...orphaned.filter((pod) => !isPodTerminating(pod)));
  if (type === 'OnDelete') return { create, remove };
  for (const { node, pod } of old) {
    if (surge > 0 && shouldRunOn(set, node, false)) {
      // A node whose old pod is unavailable does not wait for its turn.
      if (!isAvailable(pod) || surging++ < surge) create.push(node.metadata.name);
    } else if (!isAvailable(pod)) {
      // An unavailable old pod can be replaced without reducing availability.
      remove.push(pod);
    } else if (surge > 0) {
      // The node accepts no replacement, so its pod stays only while the DaemonSet lacks available ones.
      if (available-- > eligible) remove.push(pod);
    } else if (unavailable < Math.max(1, unavailableMax)) {
      unavailable++;
      remove.push(pod);
    }
  }
  return { create, remove };
}

export function calculateStatus(
  set: DaemonSet,
  { nodes, pods, settled }: DaemonPlacement,
  { hash, collisionCount }: { readonly hash: string; readonly collisionCount: number },
  nowMillis: number,
): DaemonSetStatus {
  const byNode = groupByNode(pods.filter((pod) => !isPodTerminating(pod) || !isPodTerminal(pod)));
  const { generation } = set.metadata;
  let [desired, scheduled, ready, available, updated] = [settled, settled, settled, settled, settled];
  let misscheduled = 0;
  for (const node of nodes) {
    const [pod] = (byNode.get(node.metadata.name) ?? []).toSorted(byPrecedence);
    if (!shouldRunOn(set, node, false)) {
      if (pod !== undefined) misscheduled++;
      continue;
    }
    desired++;
    if (pod === undefined) continue;
    scheduled++;
    if (isPodReady(pod)) ready++;
    if (millisUntilAvailable(pod, set.spec.minReadySeconds ?? 0, nowMillis) === 0) available++;
    if (pod.metadata.labels?.[revisionLabel] === hash) updated++;
  }
  return {
    currentNumberScheduled: scheduled,
    numberMisscheduled: misscheduled,
    desiredNumberScheduled: desired,
    numberReady: ready,
    ...(generation === undefined ? {} : { observedGeneration: generation }),
    updatedNumberScheduled: updated,
    numberAvailable: available,
    numberUnavailable: desired - available,
    ...(collisionCount > 0 && { collisionCount }),
  };
}

/** Orders the pods of one node: bound pods before pending ones, and then older pods first. */
function byPrecedence(a: Pod, b: Pod): number {
  return Number(a.spec.nodeName === undefined) - Number(b.spec.nodeName === undefined) || oldestFirst(a, b);
}

function groupByNode(pods: readonly Pod[]): Map<string, Pod[]> {
  return Map.groupBy(pods, (pod) => nodeOf(pod) ?? '');
}
