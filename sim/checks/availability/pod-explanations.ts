/** Puts the failure of a group of pods into words, with its standard remedy. */

import { mapOf, textOf } from '../../../src/api/formats/json.ts';
import { matchesLabelSelector } from '../../../src/api/meta/selector.ts';
import { boundsOf } from '../../../src/api/pods/rollout-bounds.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { listOf } from '../../../src/base/text.ts';
import {
  daemonSets,
  deployments,
  nodes,
  persistentVolumeClaims,
  podDisruptionBudgets,
  statefulSets,
} from '../../../src/client/resources.ts';
import { actorOf, controllerUser, type ApiRequest } from '../../cluster/api-request.ts';
import { isKind, objectLabel } from '../../cluster/cluster-state.ts';
import { replicasOf, workloadOf } from '../../cluster/pod-owner.ts';
import { culpritOf, type Explanation } from '../../cluster/service-report.ts';
import type { Route } from '../../cluster/traffic/network-policies.ts';
import { dependencyFailed } from '../../cluster/traffic/request-failures.ts';
import { secondsText } from '../../engine/core/seconds-text.ts';
import { preStopMillisOf } from './container-incidents.ts';
import type { NodeFault } from './node-faults.ts';
import type { PodFailure } from './pod-failure.ts';
import type { PodRecord } from './pod-history.ts';
import type { PodEvidence } from './evidence.ts';
import { pressureAdvice } from './resource-remedies.ts';

/** Pods that fail in the same way. */
export interface Group {
  readonly failure: PodFailure;
  readonly pods: readonly Pod[];
  /** How a sentence refers to the pods, such as "both replicas of web". */
  readonly subject: string;
}

/** How requests reach a Service's pods, and how late that route learns of a removed endpoint. */
export interface Entrance {
  readonly via: Route;
  readonly delayMillis: number;
  /** How long it takes to use a new endpoint. */
  readonly registrationMillis?: number;
  readonly hasRetries?: boolean;
  /** The port of the Service, if it is not the first. */
  readonly port?: number | string | undefined;
}

/** A healthy control plane removes a deleted pod from every proxy within this time. */
const propagationMillisMax = 1000;
export const namesShownMax = 4;

export const faultTexts: Readonly<Record<NodeFault['kind'], string>> = {
  power: 'lost power',
  pause: 'stopped responding',
  agent: 'stopped reporting to the control plane',
  network: 'had a network fault',
};

const ownDisks =
  'run replicas that each have their own disk, because this disk attaches to one node at a time';

export function explainGroup(group: Group, evidence: PodEvidence): Explanation {
  return { culprit: culpritOf(workloadOf(group.pods[0]!, evidence.state)), ...explain(group, evidence) };
}

function explain({ failure, pods, subject }: Group, evidence: PodEvidence): Explanation {
  const { type: reason } = failure;
  const workload = workloadOf(pods[0]!, evidence.state);
  const hasSharedDisk = sharesDisk(pods[0]!, evidence);
  const isOne = pods.length === 1;
  const was = isOne ? 'was' : 'were';
  const onNodes = namesText(pods.map(({ spec }) => spec.nodeName ?? ''));
  const program = deletingProgramOf(pods[0]!, evidence);
  switch (reason) {
    case 'node-failure':
      return explainNodeFailure({ failure, pods, subject }, faultTexts[failure.fault], evidence);
    case 'node-not-ready': {
      const taints = evidence.state.get(nodes, undefined, pods[0]!.spec.nodeName ?? '')?.spec?.taints ?? [];
      const evicting = taints.filter(({ effect }) => effect === 'NoExecute').map(({ key }) => key);
      if (evicting.length === 0 || evicting.some((key) => /\/(?:not-ready|unreachable)$/.test(key)))
        return { reason, cause: `${subject} ${was} on ${onNodes}, which the control plane considered lost` };
      return {
        reason: 'deletion',
        cause: `the NoExecute taint ${namesText(evicting)} evicted ${subject} from ${onNodes}`,
        remedy: 'tolerate the taint, or drain the nodes one by one before you add it',
      };
    }
    case 'eviction':
      return explainEviction({ failure, pods, subject }, evidence);
    case 'spot-reclaim':
      return {
        reason,
        cause: `${subject} ${was} on ${onNodes}, which the provider reclaimed`,
        remedy: 'run some replicas on on-demand nodes',
      };
    case 'preemption':
      return {
        reason,
        cause: `${subject} ${was} preempted by a pod with a higher priority`,
        remedy: 'set a higher priorityClassName, or add capacity',
      };
    case 'node-pressure':
      return {
        reason,
        cause: `the kubelet of ${onNodes} evicted ${subject}`,
        ...pressureAdvice(pods[0]!, evidence),
      };
    case 'recreate-strategy':
      return {
        reason,
        cause: `strategy Recreate stopped ${subject} before new pods started`,
        remedy: hasSharedDisk ? ownDisks : 'use strategy RollingUpdate, where the application supports that',
        details: { hasSharedDisk },
      };
    case 'rollout':
      return {
        reason,
        cause: `a rollout stopped ${subject} before a new pod was ready`,
        details: { hasSharedDisk },
        ...(hasSharedDisk ? { remedy: ownDisks } : rolloutAdvice(workload, pods[0]!)),
      };
    case 'scaled-to-zero':
      return { reason, cause: `${workload.metadata.name} was scaled to 0 replicas` };
    case 'deletion':
      if (deletionOf(pods[0]!, evidence)?.user === controllerUser('namespace-controller'))
        return {
          reason,
          cause: `namespace ${workload.metadata.namespace} was deleted, and with it ${subject}`,
        };
      return { reason, cause: `${subject} ${was} deleted${program === undefined ? '' : ` by ${program}`}` };
    case 'dependency':
      return dependencyFailed(workload, failure.service, false);
    case 'overload':
      return failure.shortage;
    case 'container-exit':
      return failure.kill ?? { reason, cause: `a container of ${subject} ${failure.detail}` };
    case 'no-readiness-probe':
      return {
        reason,
        cause: `${subject} received traffic before ${isOne ? 'it was' : 'they were'} ready: no readiness probe`,
        remedy: 'add a readinessProbe',
      };
    case 'shallow-readiness-probe':
      return {
        reason,
        cause: `${subject} received traffic while warming up, because a TCP readiness probe only connects`,
        remedy: 'use an HTTP, gRPC or exec readinessProbe',
      };
    case 'chaos':
      return { reason, cause: `${subject} ${was} the target of a Chaos Mesh experiment` };
    case 'sidecar-not-ready':
      return {
        reason,
        cause: `container ${failure.container} was not ready, which removed ${subject} from the Service although container ${failure.server}, which serves its port, was ready`,
        remedy: `if requests do not need ${failure.container}, ${failure.hasProbe ? 'remove its readinessProbe or ' : ''}run it in another pod`,
        details: { container: failure.container },
      };
    case 'not-ready':
      return { reason, cause: `${subject} ${was} not ready` };
  }
}

function deletionOf({ metadata }: Pod, { state }: PodEvidence): ApiRequest | undefined {
  return state.history.track(metadata.uid)?.find((one) => one.request?.deletion !== undefined)?.request;
}

/** Returns the scenario's program that deleted or evicted a pod, if one did. */
function deletingProgramOf(pod: Pod, evidence: PodEvidence): string | undefined {
  const request = deletionOf(pod, evidence);
  return request?.guest === undefined ? undefined : actorOf(request);
}

/** Advises no setting that the workload already has, or with which its new pods could not start. */
function rolloutAdvice(workload: ApiObject, { spec }: Pod): Pick<Explanation, 'remedy'> {
  if (isKind(workload, statefulSets))
    return replicasOf(workload) === 1
      ? {
          remedy:
            'run at least 2 replicas where the application supports that, because a StatefulSet stops a pod before it replaces it',
        }
      : {};
  const unavailable = isKind(workload, deployments)
    ? boundsOf(workload).maxUnavailable
    : isKind(workload, daemonSets) && workload.spec.updateStrategy?.rollingUpdate?.maxUnavailable;
  const needsPort =
    isKind(workload, daemonSets) &&
    spec.containers.some(({ ports = [] }) => ports.some(({ hostPort }) => hostPort));
  if (unavailable === 0 || unavailable === '0%') return {};
  return {
    remedy: `${needsPort ? 'remove the hostPort, and ' : ''}set maxUnavailable to 0 and maxSurge to 1 or more`,
  };
}

function explainNodeFailure({ pods, subject }: Group, faultText: string, evidence: PodEvidence): Explanation {
  const { state } = evidence;
  const names = [...new Set(pods.map(({ spec }) => spec.nodeName ?? ''))];
  const zoneOf = (name: string): string | undefined =>
    state.get(nodes, undefined, name)?.metadata.labels?.['topology.kubernetes.io/zone'];
  const zone = zoneOf(names[0]!);
  const inZone = state
    .list(nodes)
    .map(({ metadata }) => metadata.name)
    .filter((name) => zone !== undefined && zoneOf(name) === zone);
  const since = evidence.faults.since(names[0]!, 0)?.firstMillis ?? 0;
  const isZoneFailure =
    inZone.length > 1 &&
    names.every((name) => inZone.includes(name)) &&
    inZone.every((name) => evidence.faults.since(name, since) !== undefined);
  const where = isZoneFailure ? `in zone ${zone}` : `on ${namesText(names)}`;
  const cause = `${subject} ${pods.length === 1 ? 'was' : 'were'} ${where}, which ${faultText}`;
  const reason = isZoneFailure ? 'zone-failure' : 'node-failure';
  const details = replicaDetails(pods, evidence);
  const others = state
    .list(nodes)
    .map(({ metadata }) => metadata.name)
    .filter((name) => !names.includes(name) && !(isZoneFailure && inZone.includes(name)));
  // More replicas or a constraint help only if there is somewhere else to run them.
  const room = others.length > 0 ? '' : `add a node${isZoneFailure ? ' in another zone' : ''}, and `;
  const apart =
    others.some((name) => zoneOf(name) !== zone) || isZoneFailure
      ? 'in different zones'
      : 'on different nodes';
  if (isKind(workloadOf(pods[0]!, state), daemonSets))
    return { reason, cause, ...(room !== '' && { remedy: `${room}let the DaemonSet run on it` }), details };
  const moreReplicas = `run at least 2 replicas ${apart}, where the application supports that`;
  if (details.replicas === 1)
    return { reason, cause, remedy: room + (details.hasSharedDisk ? ownDisks : moreReplicas), details };
  if (pods.length === 1 || (!isZoneFailure && names.length > 1)) return { reason, cause, details };
  const key = isZoneFailure ? 'topology.kubernetes.io/zone' : 'kubernetes.io/hostname';
  return {
    reason,
    cause,
    remedy: room + (details.hasSharedDisk ? ownDisks : spreadAdvice(pods[0]!, key)),
    details: { ...details, topologyKey: key },
  };
}

function spreadAdvice({ spec }: Pod, key: string): string {
  const stated = spec.topologySpreadConstraints?.find(({ topologyKey }) => topologyKey === key);
  if (stated === undefined) return `spread the replicas with a topologySpreadConstraint on ${key}`;
  return stated.whenUnsatisfiable === 'DoNotSchedule'
    ? `check the labelSelector, maxSkew and minDomains of the topologySpreadConstraint on ${key}, which allowed this placement`
    : `set whenUnsatisfiable to DoNotSchedule in the topologySpreadConstraint on ${key}`;
}

function explainEviction({ pods, subject }: Group, evidence: PodEvidence): Explanation {
  const { state } = evidence;
  const { metadata } = pods[0]!;
  const isDrain = pods.some(
    ({ metadata: { uid }, spec }) =>
      !state.evictedByStep.has(uid) &&
      state.get(nodes, undefined, spec.nodeName ?? '')?.spec?.unschedulable === true,
  );
  const budget = state
    .list(podDisruptionBudgets)
    .find(
      ({ metadata: { namespace }, spec: { selector } }) =>
        namespace === metadata.namespace &&
        selector !== undefined &&
        matchesLabelSelector(selector, metadata.labels),
    );
  const isOne = pods.length === 1;
  const evicted = `${deletingProgramOf(pods[0]!, evidence) ?? (isDrain ? 'a drain' : 'a client of the Eviction API')} evicted ${subject}${isOne ? '' : ' at once'}`;
  const unused = (budget === undefined ? state.list(podDisruptionBudgets) : []).find(
    (one) => one.metadata.namespace === metadata.namespace && one.status?.expectedPods === 0,
  );
  const allowed =
    budget === undefined
      ? `no PodDisruptionBudget covers ${isOne ? 'it' : 'them'}${unused === undefined ? '' : `, and PodDisruptionBudget ${unused.metadata.name} selects no pod`}`
      : `PodDisruptionBudget ${budget.metadata.name} allows that`;
  const protect = `${unused === undefined ? '' : `correct the selector of ${unused.metadata.name}, or `}${budget === undefined ? 'add a' : 'use a'} PodDisruptionBudget with maxUnavailable: 1`;
  const details = {
    ...replicaDetails(pods, evidence),
    ...(budget && { budget: budget.metadata.name }),
    ...(unused && { unusedBudget: objectLabel(unused) }),
  };
  const more = details.hasSharedDisk
    ? ownDisks
    : `run at least 2 replicas where the application supports that${budget?.spec.maxUnavailable === 1 ? '' : `, and ${protect}`}`;
  // A budget cannot allow less than one eviction at a time without blocking every drain.
  const isProtected = budget !== undefined && (isOne || budget.spec.maxUnavailable === 1);
  return {
    reason: 'eviction',
    cause: `${evicted}; ${allowed}`,
    ...(details.replicas === 1 ? { remedy: more } : !isProtected && { remedy: protect }),
    details,
  };
}

function replicaDetails(
  pods: readonly Pod[],
  evidence: PodEvidence,
): { readonly replicas: number; readonly hasSharedDisk: boolean } {
  const workload = workloadOf(pods[0]!, evidence.state);
  const desired = isKind(workload, daemonSets)
    ? workload.status?.desiredNumberScheduled
    : replicasOf(workload);
  return { replicas: desired ?? pods.length, hasSharedDisk: sharesDisk(pods[0]!, evidence) };
}

/** Reports whether a second pod of the workload would need a disk that only one node can use. */
function sharesDisk(pod: Pod, { state }: PodEvidence): boolean {
  if (isKind(workloadOf(pod, state), statefulSets)) return false;
  return (pod.spec.volumes ?? []).some((volume) => {
    const name = textOf(mapOf(volume['persistentVolumeClaim'])['claimName']);
    return state
      .get(persistentVolumeClaims, pod.metadata.namespace, name)
      ?.spec.accessModes?.every((mode) => mode.startsWith('ReadWriteOnce'));
  });
}

/** Explains a request that a deleted pod had accepted, and did not finish. */
export function stoppedInFlight({ pod, deletedMillis = 0, exitedMillis = 0 }: PodRecord): Explanation {
  const [{ name }, { terminationGracePeriodSeconds: stated = 30 }] = [pod.metadata, pod.spec];
  const reason = 'request-in-flight';
  return exitedMillis - deletedMillis >= 1000 * stated - propagationMillisMax
    ? {
        reason,
        cause: `pod ${name} was killed with requests in flight, because they took longer than its grace period of ${stated} s`,
        remedy:
          'raise terminationGracePeriodSeconds above the preStop delay plus the time of the longest request',
      }
    : {
        reason,
        cause: `pod ${name} exited with requests in flight, ${secondsText(exitedMillis - deletedMillis, 1)} after its deletion`,
        remedy: 'finish all open requests after SIGTERM, and state that time in `stop`',
      };
}

/**
 * Explains a request that was sent to a pod `lagMillis` after its deletion was requested. Returns undefined if the pod
 * was still an endpoint only because the Service had no other.
 */
export function stoppedEarly(
  { metadata, spec }: Pod,
  lagMillis: number,
  { via, delayMillis }: Entrance,
  hasFault: boolean,
): Explanation | undefined {
  if (lagMillis > delayMillis + propagationMillisMax) {
    const cause = `pod ${metadata.name} was still in a node's endpoints ${secondsText(lagMillis, 1)} after its deletion, because updates from the control plane were delayed`;
    return hasFault ? { reason: 'stale-endpoints', cause } : undefined;
  }
  const reason = via === 'proxy' ? 'stopped-while-in-endpoints' : 'load-balancer-delay';
  const cause =
    via === 'proxy'
      ? `pod ${metadata.name} stopped before it was removed from the endpoints`
      : `pod ${metadata.name} stopped before the ${via.replace('-', ' ')} had removed it, which takes ${secondsText(delayMillis, 1)}`;
  const seconds = Math.floor(delayMillis / 1000) + 5;
  const { terminationGracePeriodSeconds: grace = 30 } = spec;
  const serving = spec.containers.filter(({ ports }) => ports !== undefined);
  const [container] = (serving.length > 0 ? serving : spec.containers).toSorted(
    (a, b) => preStopMillisOf(a) - preStopMillisOf(b),
  );
  const details = { container: container!.name, seconds };
  const hookMillis = preStopMillisOf(container);
  if (1000 * grace <= delayMillis) {
    const remedy = 'raise terminationGracePeriodSeconds';
    return {
      reason: 'grace-period',
      cause: `${cause}: its grace period is ${grace} s`,
      remedy,
      details: { ...details, neededMillis: 1000 * seconds },
    };
  }
  if (container!.lifecycle?.preStop === undefined) {
    const remedy = `add \`lifecycle: {preStop: {sleep: {seconds: ${seconds}}}}\` to the container`;
    return { reason, cause: `${cause}: no preStop delay`, remedy, details };
  }
  if (hookMillis > delayMillis + propagationMillisMax)
    return { reason: 'deletion', cause: `${cause}: it was deleted without its grace period` };
  if (hookMillis > 0)
    return {
      reason,
      cause: `${cause}: its preStop hook is too short`,
      remedy: `sleep for ${seconds} s in the hook`,
      details,
    };
  return {
    reason,
    cause: `${cause}: its preStop hook shows no delay, so it is assumed to return at once`,
    remedy: 'sleep in the hook, or set `stop` in a behaviour if the real hook or container keeps serving',
    details: { ...details, assumed: true },
  };
}

/** Lists distinct names as "a, b and c". */
export function namesText(all: readonly string[]): string {
  return listOf([...new Set(all)], namesShownMax);
}
