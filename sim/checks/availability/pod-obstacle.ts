import { mapOf, textOf } from '../../../src/api/formats/json.ts';
import { allContainers, allContainerStatuses } from '../../../src/api/pods/all-containers.ts';
import { isPodTerminal } from '../../../src/api/pods/state.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import {
  deployments,
  nodes,
  persistentVolumeClaims,
  persistentVolumes,
  pods,
  statefulSets,
} from '../../../src/client/resources.ts';
import { minTolerationMillis } from '../../../src/controllers/nodes/tolerations.ts';
import { containerSecurityOf } from '../../../src/kubelet/container/security.ts';
import { requestedBytes } from '../../../src/kubelet/eviction/ranking.ts';
import { isKind, objectLabel } from '../../cluster/cluster-state.ts';
import { fieldAt } from '../../manifests/fields.ts';
import { referencesIn } from '../../manifests/placeholders.ts';
import { workloadOf } from '../../cluster/pod-owner.ts';
import { blame, type Diagnosis, type Explanation } from '../../cluster/service-report.ts';
import type { PodEvidence } from './evidence.ts';
import { fitsOnNode } from './resource-remedies.ts';
import { constraintRemedies, schedulingConstraint } from './scheduling-constraint.ts';

/** How long Kubernetes lets a pod tolerate a lost node by default. */
export const tolerationMillisDefault = 300_000;

/** Returns what keeps a pod from starting its containers, or from being replaced. */
export function podObstacle(pod: Pod, evidence: PodEvidence): Diagnosis | undefined {
  const { uid } = pod.metadata;
  const running = evidence.state.containers(uid);
  const processes = running.length > 0 ? running : [evidence.history.of(uid)?.lastExit];
  const shortage = processes.find((one) => one?.shortage)?.shortage;
  const explanation =
    shortage ??
    placementObstacle(pod, evidence) ??
    evictionObstacle(pod, evidence) ??
    startObstacle(pod, evidence);
  return explanation && blame(workloadOf(pod, evidence.state), explanation);
}

function placementObstacle(pod: Pod, evidence: PodEvidence): Explanation | undefined {
  const { state } = evidence;
  const isLost = (node: string): boolean =>
    state
      .get(nodes, undefined, node)
      ?.status?.conditions?.some(({ type, status }) => type === 'Ready' && status !== 'True') === true;
  const isCordoned = (node: string): boolean =>
    state.get(nodes, undefined, node)?.spec?.unschedulable === true;
  const unscheduled = pod.status?.conditions?.find(
    ({ type, status }) => type === 'PodScheduled' && status === 'False',
  );
  const isStuck =
    pod.metadata.deletionTimestamp !== undefined &&
    isLost(pod.spec.nodeName ?? '') &&
    isKind(workloadOf(pod, state), statefulSets);
  if (unscheduled === undefined && !isStuck) return undefined;
  const node = volumeNodesOf(pod, evidence).find((name) => isLost(name) || isCordoned(name));
  if (node !== undefined) {
    return {
      reason: 'volume-pinned',
      cause: `its volume is on the ${isLost(node) ? 'lost' : 'drained'} node, so it could not move`,
      remedy: 'replicate the data, because a local volume cannot leave its node',
    };
  }
  if (unscheduled === undefined)
    return {
      reason: 'stuck-terminating',
      cause: 'a StatefulSet does not replace a pod until its node returns or is deleted',
    };
  return schedulingObstacle(pod, unscheduled.message ?? unscheduled.reason ?? '', evidence);
}

/** Only a Deployment's pod counts, because an eviction from a lost node does not replace the others. */
function evictionObstacle(pod: Pod, { state }: PodEvidence): Explanation | undefined {
  const { metadata, spec } = pod;
  const taint = state
    .get(nodes, undefined, spec.nodeName ?? '')
    ?.spec?.taints?.find(
      ({ key, effect }) => effect === 'NoExecute' && key.startsWith('node.kubernetes.io/'),
    );
  if (
    taint === undefined ||
    metadata.deletionTimestamp !== undefined ||
    !isKind(workloadOf(pod, state), deployments)
  )
    return undefined;
  const millis = minTolerationMillis(spec.tolerations ?? [], [taint], tolerationMillisDefault) ?? Infinity;
  if (millis <= tolerationMillisDefault) return undefined;
  const isUnlimited = millis === Infinity;
  return {
    reason: 'not-evicted',
    cause: `the pod was not replaced, because it tolerates the taint ${taint.key} ${isUnlimited ? 'without a time limit' : `for ${millis / 1000} s`}`,
    remedy: 'tolerate only specific taints, and those of a lost node with a short tolerationSeconds',
    details: { isUnlimited },
  };
}

function schedulingObstacle(pod: Pod, message: string, { state, history }: PodEvidence): Explanation {
  const cause = `${history.hasHadReadyPod(pod) ? 'the replacement' : `pod ${pod.metadata.name}`} could not be scheduled: ${message}`;
  const constraint = schedulingConstraint(pod, state);
  const remedy = constraintRemedies.get(constraint);
  if (constraint === 'volume-pinned') return { reason: constraint, cause, remedy: remedy! };
  // A priority cannot help a pod that is too large for an empty node.
  const mayPreempt = constraint === 'capacity' && fitsOnNode(requestedBytes(pod, 'memory'), state);
  const rival = (mayPreempt ? state.list(pods) : []).find(
    ({ spec }) =>
      spec.nodeName !== undefined &&
      (spec.priority ?? 0) > (pod.spec.priority ?? 0) &&
      spec.priorityClassName?.startsWith('system-') !== true,
  );
  if (rival === undefined)
    return {
      reason: 'unschedulable',
      cause,
      ...(remedy !== undefined && { remedy }),
      details: {
        constraint,
        ...(constraint === 'topology-spread' && { field: 'pod.topologySpreadConstraints' }),
      },
    };
  const winner = workloadOf(rival, state);
  return {
    reason: 'preemption',
    cause: `${winner.metadata.name} has a higher priority, and ${cause}`,
    remedy: 'set a higher priorityClassName, or add capacity',
    details: { rival: objectLabel(winner), priority: rival.spec.priority ?? 0 },
  };
}

function startObstacle(pod: Pod, { state }: PodEvidence): Explanation | undefined {
  const { metadata, spec, status } = pod;
  if (metadata.deletionTimestamp !== undefined) return undefined;
  const subject = `pod ${metadata.name}`;
  for (const {
    name: container,
    state: { waiting: { reason = '', message = reason } = {} } = {},
  } of allContainerStatuses(status)) {
    if (reason === 'CreateContainerConfigError')
      return configurationObstacle(pod, container, `${subject} could not start: ${message}`);
    if (!reason.includes('Image')) continue;
    const { image = '', imagePullPolicy = '' } =
      [...spec.containers, ...(spec.initContainers ?? [])].find(({ name }) => name === container) ?? {};
    const isAlways = imagePullPolicy === 'Always';
    return {
      reason: 'image-pull',
      cause: `${subject} could not pull ${image}${isAlways ? ', and imagePullPolicy Always ignores a copy on the node' : ''}`,
      ...(isAlways && { remedy: 'use a fixed tag with imagePullPolicy IfNotPresent' }),
      details: { container, imagePullPolicy },
    };
  }
  const { reason, message = '', revision = 0 } = state.warningOf(metadata.uid) ?? {};
  const isWaiting = status?.phase === 'Pending' && state.containers(metadata.uid).length === 0;
  if (!isWaiting || (reason !== 'FailedAttachVolume' && reason !== 'FailedMount')) return undefined;
  const lacksSource = referencesIn(spec.volumes).some(({ resource, name, keys }) => {
    const source = state.get(resource, metadata.namespace, name);
    const hasKey = (key: string) =>
      (fieldAt(source, 'data', key) ?? fieldAt(source, 'binaryData', key)) !== undefined;
    // The kubelet may not have tried again since the object was created.
    return (
      source === undefined || state.createRevisionOf(source.metadata.uid)! > revision || !keys.every(hasKey)
    );
  });
  if (lacksSource) return { reason: 'missing-reference', cause: `${subject} could not start: ${message}` };
  if (reason === 'FailedMount' && claimsOf(pod).length === 0) return undefined;
  const workload = workloadOf(pod, state);
  const rival = state
    .list(pods)
    .filter((one) => one.metadata.namespace === metadata.namespace && !isPodTerminal(one))
    .filter((one) => claimsOf(one).some((name) => claimsOf(pod).includes(name)))
    .map((one) => workloadOf(one, state))
    .find((one) => one !== workload);
  const isRecreated =
    isKind(workload, deployments) &&
    workload.spec.replicas === 1 &&
    workload.spec.strategy?.type === 'Recreate';
  return {
    reason: 'volume-attach',
    cause: `${subject} waited for a disk that attaches to one node at a time: ${message}`,
    ...(!isKind(workload, statefulSets) &&
      !isRecreated && {
        remedy: 'give each pod its own disk with a StatefulSet, or run one replica with strategy Recreate',
      }),
    ...(rival && {
      remedy: `use a ReadWriteMany claim, or a required pod affinity that keeps these pods on the node of ${rival.metadata.name}, which uses the same claim`,
      details: { rival: objectLabel(rival), field: 'pod.affinity' },
    }),
  };
}

function claimsOf({ spec: { volumes = [] } }: Pod): readonly string[] {
  return volumes.flatMap((one) => textOf(mapOf(one['persistentVolumeClaim'])['claimName']) || []);
}

function configurationObstacle(pod: Pod, name: string, cause: string): Explanation {
  const container = allContainers(pod.spec).find((one) => one.name === name);
  if (container === undefined || containerSecurityOf(pod, container).ok)
    return { reason: 'missing-reference', cause, details: { container: name } };
  const isInherited = container.securityContext?.runAsUser === undefined;
  return {
    reason: 'security-context',
    cause,
    remedy: `run container ${name} as a user other than 0, or set runAsNonRoot: false for it alone if it needs root`,
    details: { container: name, ...(isInherited && { field: 'pod.securityContext' }) },
  };
}

/** Returns the values in the node affinity of a pod's volumes, which for a local volume are its node's name. */
function volumeNodesOf(pod: Pod, { state }: PodEvidence): readonly string[] {
  return claimsOf(pod).flatMap((name) => {
    const claim = state.get(persistentVolumeClaims, pod.metadata.namespace, name);
    const volume = state.get(persistentVolumes, undefined, claim?.spec.volumeName ?? '');
    return (volume?.spec.nodeAffinity?.required?.nodeSelectorTerms ?? [])
      .flatMap(({ matchExpressions = [], matchFields = [] }) => [...matchExpressions, ...matchFields])
      .flatMap(({ values = [] }) => values);
  });
}
