/** Reads symptoms from the changes of API objects, from Warning events and from the ends of containers. */

import { equalJson, mapOf } from '../../../src/api/formats/json.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { Node } from '../../../src/api/types/node.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { nodes, pods } from '../../../src/client/resources.ts';
import { controllerOf } from '../../../src/controllers/ownership.ts';
import { actorOf } from '../../cluster/api-request.ts';
import {
  isKind,
  objectLabel,
  type ClusterState,
  type ContainerProcess,
} from '../../cluster/cluster-state.ts';
import type { Fact } from '../../cluster/observations.ts';
import { replicasOf, workloadOf } from '../../cluster/pod-owner.ts';
import { creationFailure, reportsRunning } from '../../cluster/pod-problems.ts';
import { secondsText } from '../../engine/core/seconds-text.ts';
import { namesText } from './link.ts';
import type { Symptom } from './symptoms.ts';

type Change = Extract<Fact, { type: 'object-changed' }>;
type Finding = Pick<Symptom, 'what' | 'error' | 'actor'> & Partial<Pick<Symptom, 'source'>>;

/** Pods pile up if a workload has this many more than twice the number that it runs at once. */
const surplusPodsMin = 3;

/** The user's program, workload or step that sent a request. */
export interface Author {
  readonly name: string;
  /** Set for a built-in action, whose link already states what it writes. */
  readonly isListed: boolean;
}

export function changeSymptoms(
  change: Change,
  author: Author | undefined,
  state: ClusterState,
): readonly Symptom[] {
  const { object, previous } = change;
  // What a program does to an object is not true of the object's owner.
  const written = author?.isListed === false && !isKind(object, pods) && { subject: objectLabel(object) };
  return [
    ...requestedChanges(change, author).map((finding) => ({ ...written, ...finding })),
    ...(previous && isKind(object, pods) ? podChanges(object, previous as Pod, author) : []),
    ...(previous && isKind(object, nodes) ? nodeChanges(object, previous as Node) : []),
  ].map((finding) => ({ source: 'object', subject: subjectOf(object, state), ...finding }));
}

/** Returns the writes of users that no step's link states, and the deletions and the scaling by components. */
function requestedChanges(
  { object, previous, change, request }: Change,
  author: Author | undefined,
): readonly Finding[] {
  // An eviction also updates its budget, and is reported with the pod's condition.
  if (request === undefined || request.subresource === 'eviction') return [];
  const actor = author?.name ?? actorOf(request);
  const isOwned = controllerOf(object) !== undefined;
  const isUnlisted = author?.isListed === false;
  if (previous === undefined) return isUnlisted ? [{ source: 'write', what: 'created', actor }] : [];
  const isScaled = replicasOf(previous) !== replicasOf(object);
  if (isScaled && (isUnlisted || (!isOwned && !(author && request.subresource === 'scale'))))
    return [{ what: `scaled to ${replicasOf(object)}`, actor }];
  if (author?.isListed === true) return [];
  const isDeleted = change === 'DELETED' || object.metadata.deletionTimestamp !== undefined;
  if (isDeleted && previous.metadata.deletionTimestamp === undefined) {
    const matters = isKind(object, pods)
      ? reportsRunning(previous as Pod) && disruptionOf(object) === undefined
      : !isOwned && 'spec' in object;
    if (matters) return [{ what: 'deleted', actor }];
    return isUnlisted ? [{ source: 'write', what: 'deleted', actor }] : [];
  }
  const fields = isUnlisted ? changedFields(previous, object) : [];
  const source = fields.some((field) => field.startsWith('spec.')) ? 'object' : 'write';
  return fields.length === 0 ? [] : [{ source, what: `${namesText(fields)} changed`, actor }];
}

/** Returns paths such as `spec.taints`, without the fields that the API server maintains. */
function changedFields(previous: ApiObject, object: ApiObject): readonly string[] {
  return Object.keys({ ...previous, ...object })
    .flatMap((key) => {
      const [before, after] = [mapOf(mapOf(previous)[key]), mapOf(mapOf(object)[key])];
      return Object.keys({ ...before, ...after }).flatMap((field) =>
        equalJson(before[field], after[field]) ? [] : `${key}.${field}`,
      );
    })
    .filter((path) => !/^metadata\.(?:resourceVersion|generation|managedFields)$/.test(path));
}

function disruptionOf({ status }: Pod): Finding | undefined {
  if (status?.phase === 'Failed' && status.reason !== undefined)
    return { what: status.reason, error: status.message };
  const target = status?.conditions?.find((one) => one.type === 'DisruptionTarget' && one.status === 'True');
  return target && { what: target.reason ?? target.type, error: target.message };
}

function podChanges(pod: Pod, previous: Pod, author: Author | undefined): readonly Finding[] {
  const disruption = disruptionOf(pod);
  if (disruption !== undefined) {
    if (disruptionOf(previous) !== undefined) return [];
    return [
      author && disruption.what === 'EvictionByEvictionAPI'
        ? { what: 'evicted', actor: author.name }
        : disruption,
    ];
  }
  if (!pod.status?.nominatedNodeName || previous.status?.nominatedNodeName) return [];
  const { priority = 0, priorityClassName = 'no class' } = pod.spec;
  return [{ what: `preempt other pods, with priority ${priority} (${priorityClassName})` }];
}

function nodeChanges(node: Node, previous: Node): readonly Finding[] {
  return (node.status?.conditions ?? []).flatMap(({ type, status, message }) => {
    const healthy = type === 'Ready' ? 'True' : 'False';
    const wasHealthy = previous.status?.conditions?.some(
      (one) => one.type === type && one.status === healthy,
    );
    // All conditions of a lost node become Unknown.
    const isBad = type === 'Ready' ? status !== healthy : status === 'True';
    return wasHealthy === true && isBad ? { what: type === 'Ready' ? 'NotReady' : type, error: message } : [];
  });
}

export function containerSymptom(
  container: ContainerProcess,
  hasPower: boolean,
  state: ClusterState,
): Symptom | undefined {
  const pod = state.byUid(container.podUid);
  const problem = hasPower ? containerProblem(container) : 'stopped, because the node lost power';
  if (pod === undefined || problem === undefined) return undefined;
  // Like a warning, waiting for a dependency is usual during the start-up.
  const source = hasPower && container.kill === undefined ? 'event' : 'object';
  return { source, subject: subjectOf(pod, state), what: problem };
}

function containerProblem({ kill, container, failedDependency }: ContainerProcess): string | undefined {
  if (kill === undefined)
    return failedDependency && `container ${container} gets no response from ${failedDependency}`;
  if (kill.type === 'memory')
    return `container ${container} is OOMKilled: ${kill.node === undefined ? `${Math.ceil(kill.bytes / 1024 ** 2)}Mi exceeds its ${kill.isOfPod ? "pod's " : ''}memory limit` : 'its node is out of memory'}`;
  const killed = `the ${kill.probe} probe kills container ${container}`;
  if (kill.type === 'starting') return `${killed}, which needs ${secondsText(kill.startMillis, 1)} to start`;
  return kill.type === 'dependency' ? `${killed}, because ${kill.service} does not respond` : killed;
}

export function eventSymptom(
  { uid, reason, message }: Extract<Fact, { type: 'warning-stored' }>,
  state: ClusterState,
): Symptom | undefined {
  const object = state.byUid(uid);
  // The node's condition is a symptom already.
  if (object === undefined || reason === 'NodeNotReady') return undefined;
  const isCurrent = (): boolean => {
    const current = state.byUid(uid);
    if (current === undefined || state.warningOf(uid)?.message !== message) return false;
    const isPending = mapOf(mapOf(current)['status'])['phase'] === 'Pending';
    return isPending || creationFailure(current, state) !== undefined;
  };
  const error = message.replace('(combined from similar events): ', '');
  return { source: 'event', subject: subjectOf(object, state), what: reason, error, isCurrent };
}

/** Returns the workloads whose pods pile up, each with the time at which the first surplus pod was created. */
export function pileUps(state: ClusterState): readonly (readonly [Symptom, number])[] {
  const byWorkload = new Map<ApiObject, Pod[]>();
  for (const pod of state.list(pods).filter(({ status }) => status?.phase !== 'Succeeded')) {
    const workload = workloadOf(pod, state);
    byWorkload.getOrInsert(workload, []).push(pod);
  }
  return [...byWorkload].flatMap(([workload, owned]) => {
    const { spec, status } = mapOf(state.byUid(controllerOf(owned[0]!)?.uid ?? ''));
    const wanted = Number(
      replicasOf(workload) ??
        mapOf(status)['desiredNumberScheduled'] ??
        mapOf(spec)['parallelism'] ??
        Infinity,
    );
    if (wanted === 0 || owned.length < 2 * wanted + surplusPodsMin) return [];
    const what = `its pods pile up, to ${owned.length} that have not succeeded`;
    const atMillis = state.history.track(owned[wanted]!.metadata.uid)?.[0]?.atMillis ?? 0;
    return [[{ source: 'object', subject: objectLabel(workload), what }, atMillis] as const];
  });
}

function subjectOf(object: ApiObject, state: ClusterState): string {
  const workload = workloadOf(object, state);
  return `${workload !== object && isKind(object, pods) ? 'pods of ' : ''}${objectLabel(workload)}`;
}
