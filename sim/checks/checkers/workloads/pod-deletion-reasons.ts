/** Each function returns why a component was not allowed to delete a pod, or undefined if it was. */

import { tolerates } from '../../../../src/api/nodes/toleration.ts';
import { isPodTerminal } from '../../../../src/api/pods/state.ts';
import type { Node, Taint } from '../../../../src/api/types/node.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import { nodes, pods } from '../../../../src/client/resources.ts';
import { cacheNameOf } from '../../../cluster/api-request.ts';
import type { Track } from '../../../cluster/object-history.ts';
import { leastEvictionDelayMillis } from './eviction-delay.ts';
import { isTerminating, versionsSince } from './objects.ts';
import { unlessAny, type Problem, type Write } from './workload-checker.ts';

/** kube-controller-manager's --terminated-pod-gc-threshold. */
const terminatedPodsMax = 12_500;
const healthTaints: ReadonlySet<string> = new Set([
  'node.kubernetes.io/not-ready',
  'node.kubernetes.io/unreachable',
]);
/** The toleration of `healthTaints` that admission adds. The eviction delay replaces it. */
const defaultTolerationSeconds = 300;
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
  const { object: pod, isDeletion, request, view, state } = write;
  const { nodeName } = pod.spec;
  if (isPodTerminal(pod) && state.list(pods).length > terminatedPodsMax) return undefined;
  if (nodeName === undefined) return isDeletion ? 'it is unscheduled and was not being deleted' : undefined;
  const tracks = nodeTracksOf(write);
  // The collector must confirm with the API server that the node is gone.
  if (!tracks.some((track) => !versionsSince(track, request.decidedAfterMillis).includes(undefined)))
    return undefined;
  const isOutOfService = (node: Node | undefined): boolean =>
    node?.spec.taints?.some(({ key }) => key === 'node.kubernetes.io/out-of-service') === true;
  if (!isDeletion && tracks.some((track) => view.versionsOf(nodes, track).some(isOutOfService)))
    return undefined;
  return `its node ${nodeName} exists, and ${isDeletion ? 'the pod was not being deleted' : 'is not out of service'}`;
}

export function checkTaintEviction(write: Write<Pod>): Problem {
  const { object, request, view, state } = write;
  const tracks = nodeTracksOf(write);
  const seenPods = view.versions(pods, object.metadata.uid).filter((pod) => !isTerminating(pod));
  const createdMillis = state.history.track(object.metadata.uid)![0]!.atMillis;
  const check = (node: Node, pod: Pod): Problem => {
    const limitMillis = tolerationMillis(pod, node, leastEvictionDelayMillis(write));
    if (limitMillis === Infinity) return `it tolerates all NoExecute taints of ${node.metadata.name}`;
    const taintedMillis = taintedSince(pod, write);
    const elapsedMillis = request.sentAtMillis - Math.max(taintedMillis, createdMillis);
    const measuredMillis = elapsedMillis * clockRateMax + request.clockDriftMillis;
    if (measuredMillis >= limitMillis || !state.history.isRetained('Node', 0)) return undefined;
    return `it tolerates the taints of ${node.metadata.name} for ${limitMillis} ms, and only ${Math.round(elapsedMillis)} ms have passed`;
  };
  return unlessAny(
    tracks.flatMap((track) => view.versionsOf(nodes, track)).filter((node) => node !== undefined),
    (node) => unlessAny(seenPods, (pod) => check(node, pod), 'it did not exist when the request was sent'),
    'it is not on a node with a NoExecute taint',
  );
}

/** Returns when the pod's toleration began. A new taint restarts it if the controller saw the old one removed. */
function taintedSince(pod: Pod, write: Write<Pod>): number {
  const { request, view, state } = write;
  const versions = nodeTracksOf(write).flat();
  const tainted = versions.map(({ object }) => tolerationMillis(pod, object, 0) < Infinity);
  const positions = state.history.positionsOf(cacheNameOf(request, 'nodes'));
  return versions.findLast(({ revision, atMillis }, i) => {
    if (!tainted[i] || tainted[i - 1]) return false;
    if (i === tainted.indexOf(true)) return true;
    const removal = versions[tainted.lastIndexOf(true, i - 1) + 1]!;
    const seen = positions.findLast((one) => one.atMillis < atMillis - mergeMillis)?.revision ?? 0;
    const isMissed = seen < removal.revision || view.oldestRevision(nodes) < revision;
    return !state.exemptions.grant('exempt-missed-untaint', pod.metadata.uid, isMissed);
  })!.atMillis;
}

/** Returns the shortest time for which the pod may stay on the node. */
function tolerationMillis(
  { spec: { tolerations = [] } }: Pod,
  { spec: { taints = [] } }: Node,
  delayMillis: number,
): number {
  const limitsOf = (taint: Taint): readonly number[] => {
    const matching = tolerations.filter((toleration) => tolerates(toleration, taint));
    if (matching.length === 0) return [0];
    return matching.map(({ tolerationSeconds: seconds = Infinity }) =>
      seconds === defaultTolerationSeconds && healthTaints.has(taint.key) ? delayMillis : seconds * 1000,
    );
  };
  return Math.min(...taints.filter(({ effect }) => effect === 'NoExecute').flatMap(limitsOf));
}

/** Returns the tracks of the Nodes that have had the name of the pod's node. */
export function nodeTracksOf({ object: pod, view }: Write<Pod>): readonly Track<Node>[] {
  return view.tracks(nodes).filter(([first]) => first!.object.metadata.name === pod.spec.nodeName);
}
