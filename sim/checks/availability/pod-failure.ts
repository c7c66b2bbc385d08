import { isSidecar } from '../../../src/api/pods/all-containers.ts';
import { isPodReady } from '../../../src/api/pods/state.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import type { ServicePort } from '../../../src/api/types/service.ts';
import { daemonSets, deployments, nodes, replicaSets, statefulSets } from '../../../src/client/resources.ts';
import { controllerOf } from '../../../src/controllers/ownership.ts';
import { isKind, type ClusterState } from '../../cluster/cluster-state.ts';
import type { NodeFault } from './node-faults.ts';
import type { PodRecord } from './pod-history.ts';
import { replicasOf, workloadOf } from '../../cluster/pod-owner.ts';
import type { Diagnosis, Explanation } from '../../cluster/service-report.ts';
import type { PodEvidence } from './evidence.ts';
import { killDiagnosis } from './container-incidents.ts';
import { isReallyReady, isReallyRunning } from '../../cluster/pod-problems.ts';
import { pauseImage } from '../../manifests/chaos/experiment.ts';

/** Why one pod does not answer. */
export type PodFailure =
  | { readonly type: 'node-failure'; readonly fault: NodeFault['kind'] }
  | {
      readonly type: 'sidecar-not-ready';
      readonly hasProbe: boolean;
      readonly container: string;
      readonly server: string;
    }
  | { readonly type: 'dependency'; readonly service: string }
  | { readonly type: 'overload'; readonly shortage: Explanation }
  | { readonly type: 'container-exit'; readonly detail: string; readonly kill: Diagnosis | undefined }
  | {
      readonly type:
        | 'node-not-ready'
        | 'no-readiness-probe'
        | 'shallow-readiness-probe'
        | 'not-ready'
        | 'chaos'
        | DeletionType;
    };

type DeletionType =
  | 'eviction'
  | 'spot-reclaim'
  | 'preemption'
  | 'node-pressure'
  | 'recreate-strategy'
  | 'rollout'
  | 'scaled-to-zero'
  | 'deletion';

/** A container that exited at most this long before a failure has caused it, even if it runs again. */
const restartMillisMax = 2000;

/** By the reason of the pod's DisruptionTarget condition. */
const disruptions: Readonly<Record<string, PodFailure['type'] & (DeletionType | 'node-not-ready')>> = {
  EvictionByEvictionAPI: 'eviction',
  NodeReclaimed: 'spot-reclaim',
  PreemptionByScheduler: 'preemption',
  TerminationByKubelet: 'node-pressure',
  DeletionByTaintManager: 'node-not-ready',
  DeletionByPodGC: 'node-not-ready',
};

/** Returns why a pod has not answered since `sinceMillis`, or undefined if nothing is wrong with it. */
export function podFailureOf(
  record: PodRecord,
  sinceMillis: number,
  evidence: PodEvidence,
): PodFailure | undefined {
  const { state, faults } = evidence;
  const { pod, deletedMillis = Infinity } = record;
  const disruption = pod.status?.conditions?.find(
    ({ type, status }) => type === 'DisruptionTarget' && status === 'True',
  );
  const removal =
    disruptions[disruption?.reason ?? ''] ??
    // An eviction for a pod's own storage limit has no condition.
    (pod.status?.reason === 'Evicted' ? 'node-pressure' : undefined) ??
    (deletedMillis === Infinity ? undefined : deletionOf(pod, state));
  // A pod whose containers died with their node is still down because of that while they start again.
  const isRecovering =
    removal === undefined && record.exitedMillis !== undefined && !isReallyReady(pod, state);
  const fault = faults.since(
    pod.spec.nodeName ?? '',
    isRecovering ? Math.min(sinceMillis, record.exitedMillis!) : sinceMillis,
  );
  if (fault !== undefined) {
    // A pod keeps running through faults of the network and the agent, so a deletion is the better explanation.
    const isStopped =
      (fault.kind === 'power' || fault.kind === 'pause') && fault.firstMillis <= deletedMillis;
    // Neither keeps a new pod from starting once it runs.
    const isStarting = record.upMillis === undefined && isReallyRunning(pod, state);
    if (isStopped || (removal === undefined && !isStarting) || removal === 'node-not-ready')
      return { type: 'node-failure', fault: fault.kind };
  }
  return removal === undefined ? containerFailureOf(record, sinceMillis, state) : { type: removal };
}

function containerFailureOf(
  record: PodRecord,
  sinceMillis: number,
  state: ClusterState,
): PodFailure | undefined {
  const { pod, exitedMillis } = record;
  if (
    pod.spec.containers[0]?.image === pauseImage ||
    state.podNetwork.affecting(undefined, pod.metadata.uid).length > 0
  )
    return { type: 'chaos' };
  const processes = state
    .containers(pod.metadata.uid)
    .filter(({ container }) => pod.spec.containers.some(({ name }) => name === container));
  const service = processes.find(({ failedDependency }) => failedDependency !== undefined)?.failedDependency;
  if (service !== undefined) return { type: 'dependency', service };
  const shortage = processes.find((one) => one.shortage !== undefined)?.shortage;
  if (shortage !== undefined) return { type: 'overload', shortage };
  const isRunning = processes.length >= pod.spec.containers.length;
  if (exitedMillis !== undefined && (!isRunning || exitedMillis >= sinceMillis - restartMillisMax))
    return { type: 'container-exit', detail: exitDetailOf(pod), kill: killDiagnosis(record, state) };
  const unready = pod.spec.containers.filter(
    ({ name }) => !processes.some(({ container, ready }) => container === name && ready),
  );
  if (isRunning && unready.some(({ readinessProbe }) => readinessProbe === undefined))
    return { type: 'no-readiness-probe' };
  if (
    isRunning &&
    isPodReady(pod) &&
    exitedMillis === undefined &&
    unready.some(({ readinessProbe }) => readinessProbe?.tcpSocket)
  )
    return { type: 'shallow-readiness-probe' };
  if (unready.length > 0) return { type: 'not-ready' };
  if (isPodReady(pod)) return undefined;
  const node = state.get(nodes, undefined, pod.spec.nodeName ?? '');
  const isNodeReady = node?.status?.conditions?.some(
    ({ type, status }) => type === 'Ready' && status === 'True',
  );
  return { type: isNodeReady === true ? 'not-ready' : 'node-not-ready' };
}

/** Returns the container that keeps a pod unready although the one that serves the port is ready. */
export function sidecarFailureOf(
  { pod, ip = '' }: PodRecord,
  { port, targetPort = port }: ServicePort,
  { network }: PodEvidence,
): PodFailure | undefined {
  const running = network.containersAt(ip).filter(({ facts }) => facts.podUid === pod.metadata.uid);
  const server = running.find(({ container, model }) =>
    typeof targetPort === 'number'
      ? model?.listensOn(targetPort)
      : container.ports?.some(({ name }) => name === targetPort),
  );
  if (server?.facts.ready !== true) return undefined;
  const sidecar = [...pod.spec.containers, ...(pod.spec.initContainers ?? []).filter(isSidecar)].find(
    ({ name, readinessProbe }) => {
      const facts = running.find(({ container }) => container.name === name)?.facts;
      return facts === undefined || (!facts.ready && readinessProbe !== undefined);
    },
  );
  return (
    sidecar && {
      type: 'sidecar-not-ready',
      hasProbe: sidecar.readinessProbe !== undefined,
      container: sidecar.name,
      server: server.container.name,
    }
  );
}

function exitDetailOf({ status }: Pod): string {
  const exit = status?.containerStatuses
    ?.map(({ state, lastState }) => state?.terminated ?? lastState?.terminated)
    .find((terminated) => terminated !== undefined);
  if (exit === undefined) return 'exited';
  return exit.reason === 'OOMKilled' ? 'exceeded its memory limit' : `exited with code ${exit.exitCode}`;
}

function deletionOf(pod: Pod, state: ClusterState): DeletionType {
  const workload = workloadOf(pod, state);
  if (replicasOf(workload) === 0) return 'scaled-to-zero';
  if (isKind(workload, deployments)) {
    // The controller scales a ReplicaSet of a Deployment with replicas down to replace it.
    const owner = state.byUid(controllerOf(pod)?.uid ?? '');
    const revision = ({ metadata }: ApiObject) => metadata.annotations?.['deployment.kubernetes.io/revision'];
    const isOld =
      owner !== undefined &&
      isKind(owner, replicaSets) &&
      (owner.spec.replicas === 0 || revision(owner) !== revision(workload));
    if (isOld) return workload.spec.strategy?.type === 'Recreate' ? 'recreate-strategy' : 'rollout';
  } else if (isKind(workload, statefulSets)) {
    const { status, metadata } = workload;
    const isOld = pod.metadata.labels?.['controller-revision-hash'] !== status?.updateRevision;
    if (isOld || status?.observedGeneration !== metadata.generation) return 'rollout';
  } else if (isKind(workload, daemonSets)) {
    const generation = pod.metadata.labels?.['pod-template-generation'];
    if (Number(generation) < (workload.metadata.generation ?? 0)) return 'rollout';
  }
  return 'deletion';
}
