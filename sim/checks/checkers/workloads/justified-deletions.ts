import { isPodTerminal } from '../../../../src/api/pods/state.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import { pods } from '../../../../src/client/resources.ts';
import { isKind, objectLabel } from '../../../cluster/cluster-state.ts';
import { isFromControlPlane } from '../control-plane-users.ts';
import { checkCleanup } from './cleanup-reasons.ts';
import {
  checkKubelet,
  checkPodCollection,
  checkPreemption,
  checkTaintEviction,
} from './pod-deletion-reasons.ts';
import { isFrom, WorkloadChecker, type Problem, type Write } from './workload-checker.ts';

/** The controllers that delete their own pods. The checker of their kind validates the reason. */
const podOwnerAccounts = [
  'replicaset-controller',
  'replication-controller',
  'statefulset-controller',
  'daemon-set-controller',
  'job-controller',
];

/**
 * Checks that the cluster's own components delete an object only for a reason that Kubernetes allows them, and
 * cut a pod's grace period short only if its kubelet is done or gone. Users may delete anything.
 */
export class JustifiedDeletions extends WorkloadChecker {
  readonly name = 'justified-deletions';
  readonly #mayPreemptAnyPod: boolean;

  /** `mayPreemptAnyPod` is for a scheduling policy that preempts by rules of its own, and not by priority. */
  constructor(mayPreemptAnyPod = false) {
    super();
    this.#mayPreemptAnyPod = mayPreemptAnyPod;
  }

  protected check(write: Write): Problem {
    const { object, previous, isDeletion, request } = write;
    if (request.deletion === undefined || previous === undefined) return undefined;
    const isShortened =
      object.metadata.deletionGracePeriodSeconds !== previous.metadata.deletionGracePeriodSeconds;
    if (!isDeletion && !isShortened) return undefined;
    if (!isFromControlPlane(request) && !request.user.startsWith('system:node:')) return undefined;
    this.exercised = true;
    const reason = isKind(object, pods)
      ? checkPod(write as Write<Pod>, this.#mayPreemptAnyPod)
      : checkCleanup(write);
    return reason && `deleted ${objectLabel(object)}, but ${reason}`;
  }
}

function checkPod(write: Write<Pod>, mayPreemptAnyPod: boolean): Problem {
  const { object: pod, request, state } = write;
  if (request.user.startsWith('system:node:')) return checkKubelet(write);
  if (isFrom(request, 'pod-garbage-collector')) return checkPodCollection(write);
  const { nodeName, terminationGracePeriodSeconds: graceSeconds = 0 } = pod.spec;
  const isForced =
    request.deletion?.gracePeriodSeconds === 0 && pod.metadata.deletionGracePeriodSeconds === 0;
  if (isForced && nodeName !== undefined && graceSeconds > 0 && !isPodTerminal(pod))
    return `it may still run on ${nodeName}, and was not given its grace period of ${graceSeconds} s`;
  if (isFrom(request, ...podOwnerAccounts)) return undefined;
  // The provisioner replaces a pod that has failed to remove a volume's directory.
  const created = state.history.track(pod.metadata.uid)?.[0]?.object ?? pod;
  const isCleaner = created.metadata.ownerReferences?.some(({ kind }) => kind === 'PersistentVolume');
  if (isFrom(request, 'persistent-volume-binder') && isCleaner && isPodTerminal(pod)) return undefined;
  if (isFrom(request, 'node-controller')) return checkTaintEviction(write);
  if (request.user !== 'system:kube-scheduler') return checkCleanup(write);
  return mayPreemptAnyPod ? undefined : checkPreemption(write);
}
