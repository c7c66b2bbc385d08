/**
 * Checks that the ReplicaSet controller starts and ends extra pods only as the manual promises.
 *
 * Invariant: a write is a violation only if no version that the controller's caches could have had justifies it.
 */

import { isNodeReady, isNodeSuspect } from '../../../../src/api/nodes/node-state.ts';
import { isPodActive } from '../../../../src/api/pods/state.ts';
import type { Deployment } from '../../../../src/api/types/apps.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import { deployments, nodes, pods, replicaSets } from '../../../../src/client/resources.ts';
import { isKind, objectLabel } from '../../../cluster/cluster-state.ts';
import { claimObjectsOf } from '../cluster/placement.ts';
import { isExtra, originalOf } from '../workloads/extra-pods.ts';
import { controllerUidOf, replicasOf } from '../workloads/objects.ts';
import { hasWaited } from '../workloads/pod-deletion-reasons.ts';
import { boundsOf } from '../workloads/rollout-bounds.ts';
import {
  isFrom,
  unlessAny,
  WorkloadChecker,
  type Problem,
  type Write,
} from '../workloads/workload-checker.ts';

/** The two delays of docs/reference/controllers.md. They are repeated here, so that a wrong constant is found. */
const lostAfterMillis = 5000;
const returnMillis = 15_000;

/** Checks each creation of an extra pod, and each deletion that is not part of scaling down. */
export class ExtraPodsJustified extends WorkloadChecker {
  readonly name = 'extra-pods-justified';

  protected check(change: Write): Problem {
    if (!isKind(change.object, pods) || !isFrom(change.request, 'replicaset-controller')) return undefined;
    const write = change as Write<Pod>;
    const { object: pod, previous, isDeletion, request, state } = write;
    if (state.contacts.at(request.sentAtMillis) === undefined) return undefined;
    if (isDeletion) return checkDeletion(write);
    if (previous !== undefined || !isExtra(pod)) return undefined;
    this.exercised = true;
    const problem = checkNode(write) ?? checkVolumes(write) ?? checkSurge(write);
    return problem && `created the extra pod ${objectLabel(pod)}, but ${problem}`;
  }
}

/** Returns the versions of the node on which an extra pod's original ran. */
function nodeVersionsOf({ view }: Write, extra: Pod) {
  const all = view.tracks(pods).map((track) => track.at(-1)!.object);
  const name = originalOf(extra, all)?.spec.nodeName;
  return view.tracks(nodes).flatMap((track) => track.filter(({ object }) => object.metadata.name === name));
}

function checkNode(write: Write<Pod>): Problem {
  const { object: pod, view } = write;
  const versions = nodeVersionsOf(write, pod);
  const oldest = view.oldestRevision(nodes);
  // A cache that lists again can miss the end of one suspicion and the start of the next.
  const marks = versions.map(({ object, isRemoval }) => isRemoval || isNodeSuspect(object));
  const first = versions[marks.indexOf(true)];
  const isSeen = marks.some((mark, i) => mark && (versions[i + 1]?.revision ?? Infinity) > oldest);
  if (first === undefined || !isSeen) return 'the node of its original is not suspect';
  if (!hasWaited(write, first.atMillis, lostAfterMillis)) return 'the suspicion has not lasted for 5 s';
  return unlessAny(view.lists(nodes), (all) =>
    2 * all.filter((node) => isNodeSuspect(node) || !isNodeReady(node)).length > all.length
      ? 'most nodes are suspect or not ready'
      : undefined,
  );
}

function checkVolumes({ object: pod, state }: Write<Pod>): Problem {
  const exclusive = claimObjectsOf(state, pod).find(
    (claim) =>
      controllerUidOf(claim) === undefined && claim.spec.accessModes?.some((mode) => mode.includes('Once')),
  );
  return exclusive && `${objectLabel(exclusive)} is exclusive`;
}

function checkSurge({ object: pod, view }: Write<Pod>): Problem {
  const uid = controllerUidOf(pod)!;
  const check = (deployment: Deployment): Problem =>
    unlessAny(view.dependents(pods, uid, 'expectations'), ({ objects }) => {
      const [{ length }, { maxSurge }] = [objects.filter(isPodActive), boundsOf(deployment)];
      const isAllowed = maxSurge > 0 && length < replicasOf(deployment) + maxSurge;
      return isAllowed
        ? undefined
        : `${objectLabel(deployment)} has ${length} pods and a maxSurge of ${maxSurge}`;
    });
  const owners = view
    .versions(replicaSets, uid)
    .flatMap((set) => view.versions(deployments, controllerUidOf(set)));
  return unlessAny(owners, check, 'it belongs to no Deployment');
}

/** Unless its ReplicaSet has too many replicas, a pod goes only some time after the return of the original's node. */
function checkDeletion(write: Write<Pod>): Problem {
  const { object: pod, view } = write;
  const uid = controllerUidOf(pod) ?? '';
  const replicas = Math.min(...view.versions(replicaSets, uid).map(replicasOf));
  return unlessAny(view.dependents(pods, uid, 'expectations'), ({ objects }) => {
    const active = objects.filter(isPodActive);
    const extras = active.filter((one) => originalOf(one, active));
    const pairs = new Set(extras.map((one) => originalOf(one, active))).size;
    if (pairs === 0 || active.length - pairs > replicas) return undefined;
    const hasReturned = (extra: Pod): boolean => {
      const versions = nodeVersionsOf(write, extra);
      const oldest = view.oldestRevision(nodes);
      const isUp = versions.map(({ object }) => isNodeReady(object) && !isNodeSuspect(object));
      const back = versions.find(
        (_, i) => isUp[i] && versions.slice(0, i).some(({ object }) => isNodeSuspect(object)),
      );
      const isSeen = isUp.some((up, i) => up && (versions[i + 1]?.revision ?? Infinity) > oldest);
      return isSeen && hasWaited(write, back?.atMillis ?? 0, returnMillis);
    };
    return extras.some(hasReturned)
      ? undefined
      : `deleted ${objectLabel(pod)}, but no node of a pod with an extra pod has been back for 15 s`;
  });
}
