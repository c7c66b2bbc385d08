/** Each function returns why a component was not allowed to delete a pod, or undefined if it was. */

import { isNodeReady, isOutOfService } from '../../../../src/api/nodes/node-state.ts';
import { isPodTerminal } from '../../../../src/api/pods/state.ts';
import type { Node } from '../../../../src/api/types/node.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import { nodes, pods } from '../../../../src/client/resources.ts';
import type { ControllerTiming } from '../../../../src/controllers/timing.ts';
import { cacheNameOf } from '../../../cluster/api-request.ts';
import { managedTaints } from '../cluster/node-rules.ts';
import { leastEvictionDelayMillis, toleratedMillis } from './eviction-delay.ts';
import { isTerminating } from './objects.ts';
import { isDeclaredReplaceable } from './replaceable-pods.ts';
import { unlessAny, type Problem, type Write } from './workload-checker.ts';

/** kube-controller-manager's --terminated-pod-gc-threshold. */
const terminatedPodsMax = 12_500;
/** How much faster than simulated time a host's clock can run without faults. */
const clockRateMax = 1.001;
/** A work queue can merge the events of a node that are closer together than this. */
const mergeMillis = 1000;

export function checkKubelet({ object: pod, isDeletion, request }: Write<Pod>): Problem {
  if (request.user !== `system:node:${pod.spec.nodeName}`) return 'it is not bound to that node';
  const isMirror = pod.metadata.annotations?.['kubernetes.io/config.mirror'] !== undefined;
  return isDeletion && !isMirror ? 'a kubelet may only complete a deletion that has begun' : undefined;
}

export function checkPreemption({ object: victim, view }: Write<Pod>): Problem {
  const { priority = 0 } = victim.spec;
  const mayPreempt = (pod: Pod | undefined): boolean =>
    pod !== undefined &&
    pod.spec.nodeName === undefined &&
    pod.spec.preemptionPolicy !== 'Never' &&
    (pod.spec.priority ?? 0) > priority;
  if (view.tracks(pods).some((track) => view.versionsOf(pods, track).some(mayPreempt))) return undefined;
  return `no unscheduled pod that may preempt has a priority above ${priority}`;
}

export function checkPodCollection(write: Write<Pod>): Problem {
  const { object: pod, isDeletion, view, state } = write;
  const { nodeName } = pod.spec;
  if (isPodTerminal(pod) && state.list(pods).length > terminatedPodsMax) return undefined;
  if (nodeName === undefined) return isDeletion ? 'it is unscheduled and was not being deleted' : undefined;
  const timing = state.model?.timing.controllers;
  // The collector must confirm with the API server that the node is gone.
  if (view.read(nodes, undefined, nodeName).includes(undefined)) {
    const neighbours = view
      .tracks(pods)
      .flat()
      .filter(({ object }) => object.spec.nodeName === nodeName);
    const sinceMillis = Math.min(
      ...neighbours.map(({ object }) => view.firstSeenMillis(pods, object, 'uid')),
    );
    if (hasWaited(write, sinceMillis, timing?.missingNodeQuarantineMillis ?? 0)) return undefined;
  }
  const deleted = state.history.track(pod.metadata.uid)!.find(({ object }) => isTerminating(object));
  const isStranded = (node?: Node) =>
    (isUnreachable(node) && isDeclaredReplaceable(pod, state)) ||
    hasWaited(write, deleted?.atMillis ?? 0, strandedMillis(node, timing));
  if (!isDeletion && view.named(nodes, undefined, nodeName).some(isStranded)) return undefined;
  return `its node ${nodeName} exists or was only just deleted, and ${isDeletion ? 'the pod was not being deleted' : 'is not out of service'}`;
}

/** Returns how long a terminating pod waits for the node's kubelet. */
export function strandedMillis(node: Node | undefined, timing: ControllerTiming | undefined): number {
  if (node !== undefined && isOutOfService(node) && !isNodeReady(node)) return 0;
  return (isUnreachable(node) ? timing?.forceDeleteUnreachableAfterMillis : undefined) ?? Infinity;
}

function isUnreachable(node: Node | undefined): boolean {
  return node !== undefined && managedTaints(node).includes('node.kubernetes.io/unreachable:NoExecute');
}

/** Reports whether the author's clock can have measured this wait. */
export function hasWaited({ request }: Write, sinceMillis: number, waitMillis: number): boolean {
  return (request.sentAtMillis - sinceMillis) * clockRateMax + request.clockDriftMillis >= waitMillis;
}

export function checkDisruptionMark({ object: { metadata }, request, state }: Write<Pod>): Problem {
  const track = state.history.track<Pod>(metadata.uid)!;
  const end = track.find(({ object }) => isPodTerminal(object));
  if (!end && request.deletion?.gracePeriodSeconds === 0)
    return `forced out ${metadata.name} without failing it`;
  // Its author has not disrupted a pod that had ended or was being deleted already.
  if (end && (end.request?.user !== request.user || isTerminating(end.object))) return undefined;
  const types = track.flatMap(({ object }) => object.status?.conditions?.map(({ type }) => type) ?? []);
  return types.includes('DisruptionTarget') ? undefined : `deleted ${metadata.name} without DisruptionTarget`;
}

export function checkTaintEviction(write: Write<Pod>): Problem {
  const { object, request, view, state } = write;
  const seenPods = view.versions(pods, object.metadata.uid).filter((pod) => !isTerminating(pod));
  const createdMillis = state.history.track(object.metadata.uid)![0]!.atMillis;
  const check = (node: Node, pod: Pod): Problem => {
    const limitMillis = toleratedMillis(pod, node, leastEvictionDelayMillis(write));
    if (limitMillis === Infinity) return `it tolerates all NoExecute taints of ${node.metadata.name}`;
    const sinceMillis = Math.max(taintedSince(write), createdMillis);
    if (hasWaited(write, sinceMillis, limitMillis) || !state.history.isRetained('Node', 0)) return undefined;
    return `it tolerates the taints of ${node.metadata.name} for ${limitMillis} ms, and only ${Math.round(request.sentAtMillis - sinceMillis)} ms have passed`;
  };
  return unlessAny(
    view.named(nodes, undefined, object.spec.nodeName).filter((node) => node !== undefined),
    (node) => unlessAny(seenPods, (pod) => check(node, pod), 'it did not exist when the request was sent'),
    'it is not on a node with a NoExecute taint',
  );
}

/** Returns when the pod's toleration began. A new taint restarts it if the controller saw the old one removed. */
function taintedSince({ object: pod, request, view, state }: Write<Pod>): number {
  const versions = view
    .tracks(nodes)
    .flat()
    .filter(({ object }) => object.metadata.name === pod.spec.nodeName);
  const track = state.history.track<Pod>(pod.metadata.uid)!;
  const tainted = versions.map(
    ({ object, isRemoval }) =>
      !isRemoval && track.some((one) => toleratedMillis(one.object, object, 0) < Infinity),
  );
  // Only events count, because the result of a read or of an interrupted list does not reach the cache.
  const events = (request.knowledge?.received('nodes', versions[0]!.object) ?? [])
    .filter(({ via }) => via !== 'list' && via !== 'response')
    .map(({ object, atMillis }) => ({ revision: Number(object.metadata.resourceVersion), atMillis }));
  const positions = [...state.history.positionsOf(cacheNameOf(request, 'nodes')), ...events];
  return versions.findLast(({ revision, atMillis }, i) => {
    if (!tainted[i] || tainted[i - 1]) return false;
    if (i === tainted.indexOf(true)) return true;
    const removal = versions[tainted.lastIndexOf(true, i - 1) + 1]!;
    const seen = positions.findLast((one) => one.atMillis < atMillis - mergeMillis)?.revision ?? 0;
    const isMissed = seen < removal.revision || view.oldestRevision(nodes) < revision;
    return !state.exemptions.grant('exempt-missed-untaint', pod.metadata.uid, isMissed);
  })!.atMillis;
}
