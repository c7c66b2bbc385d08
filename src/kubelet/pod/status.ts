import { isIpV4, isIpV6 } from '../../api/formats/ip.ts';
import { allContainers, allContainerStatuses, isSidecar } from '../../api/pods/all-containers.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import { qosClassOf as qosClassOfSpec } from '../../api/pods/qos-class.ts';
import { canRestartAll } from '../../api/pods/restarts.ts';
import { formatTime } from '../../api/formats/time.ts';
import type { Condition } from '../../api/types/meta.ts';
import type {
  Container,
  ContainerState,
  ContainerStatus,
  Pod,
  PodSpec,
  PodStatus,
} from '../../api/types/pod.ts';
import { blockingRestart, isInitialized, latestAttempts, shouldRestart, type Attempt } from './actions.ts';
import { lostContainers } from './final-states.ts';
import { handlerSupports, type RuntimeFeatures } from '../runtime/features.ts';
import type { PodSandbox, RuntimeContainer } from '../runtime/runtime.ts';

/** The reason that a container that should be running is not. */
export interface Waiting {
  readonly reason: string;
  readonly message: string;
}

/** A pod failure that no container caused, such as an eviction or a rejection. */
export interface PodFailure {
  readonly reason: string;
  readonly message: string;
  /** A condition to add, such as DisruptionTarget. */
  readonly condition?: Pick<Condition, 'type' | 'status' | 'reason' | 'message'>;
}

/** Returns the eviction or shutdown that an earlier kubelet process reported, but did not complete. */
export function unfinishedFailureOf(status: PodStatus | undefined): PodFailure | undefined {
  const condition = status?.conditions?.find(({ type }) => type === 'DisruptionTarget');
  if (condition?.status !== 'True' || condition.reason !== 'TerminationByKubelet' || isTerminal(status))
    return undefined;
  return { reason: status?.reason ?? 'Terminated', message: condition.message ?? '', condition };
}

/** The resources that a pod's containers currently have, and the condition of any unfinished resize. */
export interface ResizeStatus {
  /** The applied resources, by container name. */
  readonly actual: ReadonlyMap<string, NonNullable<Container['resources']>>;
  readonly condition: Pick<Condition, 'type' | 'status' | 'reason' | 'message'> | undefined;
}

export interface PodStatusInput {
  readonly pod: Pod;
  readonly hostIP: string;
  /** The runtime's name in container IDs, such as `containerd`. */
  readonly runtimeName: string;
  readonly features?: RuntimeFeatures | undefined;
  /** The primary IP comes first. Empty while the pod has no sandbox. */
  readonly podIPs: readonly string[];
  readonly sandbox: PodSandbox | undefined;
  /** Every attempt of every container in the sandbox. */
  readonly containers: readonly Attempt[];
  /** Waiting reasons, by container name. */
  readonly waiting: ReadonlyMap<string, Waiting>;
  /** IDs of running containers whose readiness probe, if any, has succeeded. */
  readonly ready: ReadonlySet<string>;
  /** IDs of running containers whose startup probe, if any, has succeeded. */
  readonly started: ReadonlySet<string>;
  /** The resources applied to running containers, and any unfinished resize. */
  readonly resizing: ResizeStatus;
  /** The pod's spec with the resources that the node has granted. Absent if the pod was not admitted. */
  readonly allocated?: PodSpec | undefined;
  /** The pod is being deleted and none of its containers is running. */
  readonly terminated: boolean;
  /** Set if the kubelet has failed the pod. */
  readonly failure: PodFailure | undefined;
  /** The status written last; transition times are carried over from it. */
  readonly previous: PodStatus | undefined;
  /** The wall-clock time. */
  readonly nowMillis: number;
}

export function isTerminal(status: PodStatus | undefined): boolean {
  return status?.phase === 'Succeeded' || status?.phase === 'Failed';
}

/** Returns the named container's resources in `spec`. */
export function resourcesIn(spec: PodSpec | undefined, name: string): Container['resources'] {
  return spec && allContainers(spec).find((container) => container.name === name)?.resources;
}

/** Builds the pod status to report, in the same shape as the upstream kubelet. */
export function buildPodStatus(input: PodStatusInput): PodStatus {
  const { pod, previous, hostIP } = input;
  const latest = latestAttempts(input.containers);
  const { initContainers = [], containers, ephemeralContainers = [] } = pod.spec;
  const initialized = isInitialized(pod, latest, input.started);
  const initStatuses = initContainers.map((container) => {
    const status = containerStatusOf(input, container, latest.get(container.name), 'PodInitializing');
    return isSidecar(container) ? status : { ...status, ready: status.state?.terminated?.exitCode === 0 };
  });
  const initialReason = initialized ? 'ContainerCreating' : 'PodInitializing';
  const containerStatuses = containers
    .map((container) => containerStatusOf(input, container, latest.get(container.name), initialReason))
    .toSorted((a, b) => (a.name < b.name ? -1 : 1));
  const ephemeralContainerStatuses = ephemeralContainers.map((container) => ({
    ...containerStatusOf(input, container, latest.get(container.name), initialReason),
    ready: false,
  }));
  const failure = isTerminal(previous) ? undefined : input.failure;
  const phase = failure
    ? 'Failed'
    : phaseOf(pod, containerStatuses, input.terminated, previous?.phase, initStatuses);
  const cause = failure ?? { reason: previous?.reason, message: previous?.message };
  // A rejected pod has no container statuses, because kubectl would show their reason instead of the pod's.
  const hasOwnOutcome = phase === 'Succeeded' || (phase === 'Failed' && cause.reason !== undefined);
  const isRejected = hasOwnOutcome && latest.size === 0 && !previous?.containerStatuses;
  const known = previous?.podIPs?.map(({ ip }) => ip) ?? [];
  const podIPs = input.podIPs.length > 0 ? input.podIPs : known;
  return {
    phase,
    conditions: conditionsOf(input, { initStatuses, containerStatuses, phase, initialized }),
    ...(phase === 'Failed' && cause.reason !== undefined && { reason: cause.reason }),
    ...(phase === 'Failed' && cause.message !== undefined && { message: cause.message }),
    // hostIP is omitted if the node advertises a hostname instead of an address.
    ...((isIpV4(hostIP) || isIpV6(hostIP)) && { hostIP, hostIPs: [{ ip: hostIP }] }),
    ...(podIPs.length > 0 && { podIP: podIPs[0]!, podIPs: podIPs.map((ip) => ({ ip })) }),
    startTime: previous?.startTime ?? formatTime(input.nowMillis),
    ...(!isRejected && initStatuses.length > 0 && { initContainerStatuses: initStatuses }),
    ...(!isRejected && { containerStatuses }),
    ...(ephemeralContainers.length > 0 && { ephemeralContainerStatuses }),
    qosClass: qosClassOf(pod),
    ...(pod.metadata.generation === undefined ? {} : { observedGeneration: pod.metadata.generation }),
  };
}

function containerStatusOf(
  input: PodStatusInput,
  container: Pod['spec']['containers'][number],
  current: Attempt | undefined,
  initialReason: 'ContainerCreating' | 'PodInitializing',
): ContainerStatus {
  const waiting = input.waiting.get(container.name) ?? forcedRestartOf(current);
  const before =
    current &&
    input.containers.find(
      (candidate) => candidate.name === container.name && candidate.attempt === current.attempt - 1,
    );
  const running = current?.state === 'Running';
  const resources = input.resizing.actual.get(container.name);
  // Attempts are removed with their sandbox, so fall back to the previously reported status.
  const reported = allContainerStatuses(input.previous).find(({ name }) => name === container.name);
  // The containers of an evicted pod are removed, and their final status stays.
  const hasExited = reported?.state?.waiting ? reported.containerID : reported?.state?.terminated;
  if (current === undefined && reported && hasExited && isTerminal(input.previous)) return reported;
  const isEnding = input.terminated || input.failure !== undefined || isTerminal(input.previous);
  const allocatedResources = resourcesIn(input.allocated, container.name)?.requests;
  const containerID = current === undefined ? reported?.containerID : containerIdOf(input, current);
  const reportedLastState =
    current === undefined && reported?.state?.terminated !== undefined ? reported.state : reported?.lastState;
  let state: ContainerState;
  let lastState: ContainerState =
    before?.state === 'Exited'
      ? { terminated: terminatedState(input, before) }
      : current?.attempt === 0
        ? {}
        : (reportedLastState ?? {});
  const lost =
    current === undefined
      ? lostContainers(input.pod, input.previous, input.containers).get(container.name)
      : undefined;
  if (lost !== undefined) {
    state = { terminated: lost };
    lastState = reported?.lastState ?? {};
  } else if (running) {
    state = { running: { startedAt: formatTime(current.startedAtMillis ?? current.createdAtMillis) } };
  } else if (waiting !== undefined && !isEnding) {
    state = { waiting };
    if (current?.state === 'Exited') lastState = { terminated: terminatedState(input, current) };
  } else if (current?.state === 'Exited') {
    state = { terminated: terminatedState(input, current) };
  } else {
    state = { waiting: { reason: initialReason } };
  }
  return {
    name: container.name,
    state,
    lastState,
    ready: running && input.ready.has(current.id),
    started: running && input.started.has(current.id),
    // A runtime can lose an attempt that was reported, for example if its disk was full.
    restartCount: Math.max(current?.attempt ?? 0, reported?.restartCount ?? 0),
    image: container.image,
    imageID: current?.imageRef ?? '',
    ...(containerID !== undefined && { containerID }),
    ...(current?.user !== undefined && { user: { linux: current.user } }),
    ...(current !== undefined && mountStatusesOf(input, container)),
    ...(allocatedResources !== undefined && { allocatedResources }),
    // Present even if empty, because the API server allows a resize only where the node reports this field.
    ...(running && resources !== undefined && { resources }),
  };
}

/** A container that must restart is never reported as terminated, because the API may treat that as final. */
function forcedRestartOf(current: Attempt | undefined): ContainerState['waiting'] {
  if (current?.forcedRestart === undefined) return undefined;
  return { reason: current.forcedRestart === 'pod' ? 'RestartingAllContainers' : 'ContainerCreating' };
}

/** Reports which mounts are recursively read-only, for a container that sets that field. */
function mountStatusesOf(
  { features, sandbox }: PodStatusInput,
  { volumeMounts = [] }: Container,
): Pick<ContainerStatus, 'volumeMounts'> {
  if (volumeMounts.every(({ recursiveReadOnly }) => recursiveReadOnly === undefined)) return {};
  const isSupported = handlerSupports(features, sandbox?.config.runtimeHandler, 'recursiveReadOnlyMounts');
  return {
    volumeMounts: volumeMounts.map(({ name, mountPath, readOnly, recursiveReadOnly = 'Disabled' }) => {
      if (readOnly !== true) return { name, mountPath };
      const isEnabled = isSupported && recursiveReadOnly !== 'Disabled';
      return { name, mountPath, readOnly, recursiveReadOnly: isEnabled ? 'Enabled' : 'Disabled' };
    }),
  };
}

/** Returns the container ID in the API's format, `runtime://id`. */
function containerIdOf({ runtimeName }: PodStatusInput, container: RuntimeContainer): string {
  return `${runtimeName}://${container.id}`;
}

function terminatedState(
  input: PodStatusInput,
  container: RuntimeContainer,
): NonNullable<ContainerState['terminated']> {
  const { startedAtMillis, finishedAtMillis, message, reason } = container;
  return {
    exitCode: container.exitCode ?? 0,
    ...(reason === undefined ? {} : { reason }),
    ...(message === undefined ? {} : { message }),
    ...(startedAtMillis === undefined ? {} : { startedAt: formatTime(startedAtMillis) }),
    ...(finishedAtMillis === undefined ? {} : { finishedAt: formatTime(finishedAtMillis) }),
    containerID: containerIdOf(input, container),
  };
}

/** Computes the pod's phase, like upstream's getPhase. Succeeded and Failed are final. */
export function phaseOf(
  pod: Pod,
  statuses: readonly ContainerStatus[],
  terminated: boolean,
  previous: PodStatus['phase'],
  initStatuses: readonly ContainerStatus[] = [],
): NonNullable<PodStatus['phase']> {
  if (previous === 'Succeeded' || previous === 'Failed') return previous;
  const hasFailed = initStatuses.some(({ name, state }) => {
    const exitCode = state?.terminated?.exitCode ?? 0;
    return exitCode !== 0 && !shouldRestart(pod, name, exitCode);
  });
  if (hasFailed) return 'Failed';
  let waiting = 0;
  let running = 0;
  let stopped = 0;
  let succeeded = 0;
  let restartable = 0;
  for (const { name, state, lastState } of statuses) {
    const end = state?.terminated ?? (state?.waiting === undefined ? undefined : lastState?.terminated);
    if (state?.running !== undefined) {
      running++;
    } else if (end !== undefined) {
      stopped++;
      // The success of an earlier attempt does not count if the last one was lost in a reboot.
      if (end.exitCode === 0 && (!terminated || state?.terminated !== undefined)) succeeded++;
      if (state?.waiting !== undefined || shouldRestart(pod, name, end.exitCode)) restartable++;
    } else {
      waiting++;
    }
  }
  if (terminated) return stopped > 0 && succeeded === statuses.length ? 'Succeeded' : 'Failed';
  if (waiting > 0) return 'Pending';
  // The pod stays Running until its sidecars have exited too.
  const hasRunningSidecar = initStatuses.some(({ state }) => state?.running !== undefined);
  if (running > 0 || restartable > 0 || hasRunningSidecar) return 'Running';
  return succeeded === stopped ? 'Succeeded' : 'Failed';
}

interface Progress {
  readonly initStatuses: readonly ContainerStatus[];
  readonly containerStatuses: readonly ContainerStatus[];
  readonly phase: NonNullable<PodStatus['phase']>;
  readonly initialized: boolean;
}

/** The type prefix of the resize conditions, which exist only during a resize. */
export const resizeConditions = 'PodResize';

/**
 * Returns only the conditions that the kubelet owns. The patch leaves others unchanged, because a stale copy
 * could undo their owner's write.
 */
function conditionsOf(input: PodStatusInput, progress: Progress): Condition[] {
  const { pod, previous, sandbox } = input;
  const known = previous?.conditions ?? pod.status?.conditions ?? [];
  const sandboxReady = sandbox?.state === 'Ready' && !input.terminated;
  const containersReady = containersReadyCondition(pod, progress);
  const staysInitialized =
    canRestartAll(pod.spec) && known.some(({ type, status }) => type === 'Initialized' && status === 'True');
  const own: Condition[] = [
    { type: 'PodReadyToStartContainers', status: sandboxReady ? 'True' : 'False' },
    { type: 'Initialized', ...(staysInitialized ? { status: 'True' } : initializedCondition(progress)) },
    {
      type: 'Ready',
      ...(containersReady.status === 'True' ? readinessGatesCondition(pod) : containersReady),
    },
    { type: 'ContainersReady', ...containersReady },
    { type: 'PodScheduled', status: 'True' },
    ...(canRestartAll(pod.spec) ? [restartingCondition(input)] : []),
    ...[input.failure?.condition, input.resizing.condition].filter((each) => each !== undefined),
  ];
  const { generation } = pod.metadata;
  return own.map((condition): Condition => {
    const before = known.find((candidate) => candidate.type === condition.type);
    const unchanged = before?.status === condition.status ? before.lastTransitionTime : undefined;
    return {
      ...condition,
      ...(generation === undefined ? {} : { observedGeneration: generation }),
      lastTransitionTime: unchanged ?? formatTime(input.nowMillis),
    };
  });
}

type ConditionState = Pick<Condition, 'status' | 'reason' | 'message'>;

function restartingCondition({ containers }: PodStatusInput): Condition {
  const type = 'AllContainersRestarting';
  if (blockingRestart(containers).length === 0) return { type, status: 'False' };
  return { type, status: 'True', reason: 'RestartAllContainersStarted' };
}

function initializedCondition({ initStatuses, initialized, phase }: Progress): ConditionState {
  if (initialized || phase === 'Succeeded') return { status: 'True' };
  const incomplete = initStatuses.filter(({ ready }) => !ready).map(({ name }) => name);
  return {
    status: 'False',
    reason: 'ContainersNotInitialized',
    message: `containers with incomplete status: [${incomplete.join(' ')}]`,
  };
}

/** Returns the ContainersReady condition, which covers regular containers and sidecars. */
function containersReadyCondition(
  { spec }: Pod,
  { initStatuses, containerStatuses, phase }: Progress,
): ConditionState {
  if (phase === 'Succeeded') return { status: 'False', reason: 'PodCompleted' };
  if (phase === 'Failed') return { status: 'False', reason: 'PodFailed' };
  const sidecars = new Set((spec.initContainers ?? []).filter(isSidecar).map(({ name }) => name));
  const longRunning = [...initStatuses.filter(({ name }) => sidecars.has(name)), ...containerStatuses];
  const unready = longRunning.filter((status) => !status.ready).map((status) => status.name);
  if (unready.length === 0) return { status: 'True' };
  return {
    status: 'False',
    reason: 'ContainersNotReady',
    message: `containers with unready status: [${unready.join(' ')}]`,
  };
}

/** Evaluates the pod's readiness gates (KEP-580). */
function readinessGatesCondition({ spec, status }: Pod): ConditionState {
  const messages = (spec.readinessGates ?? []).flatMap(({ conditionType }) => {
    const condition = status?.conditions?.find(({ type }) => type === conditionType);
    if (condition?.status === 'True') return [];
    return condition === undefined
      ? `corresponding condition of pod readiness gate "${conditionType}" does not exist.`
      : `the status of pod readiness gate "${conditionType}" is not "True", but ${condition.status}`;
  });
  if (messages.length === 0) return { status: 'True' };
  return { status: 'False', reason: 'ReadinessGatesNotReady', message: messages.join(', ') };
}

/** Returns the pod's QoS class. The class is immutable, so a stored one takes precedence. */
export function qosClassOf({ spec, status }: Pod): NonNullable<PodStatus['qosClass']> {
  return status?.qosClass ?? qosClassOfSpec(spec as unknown as JsonMap);
}
