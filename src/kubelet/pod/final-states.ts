import { parseTime } from '../../api/formats/time.ts';
import { allContainerStatuses, isSidecar } from '../../api/pods/all-containers.ts';
import { canRestartAll, restartsAllAfter } from '../../api/pods/restarts.ts';
import type { ContainerState, ContainerStatus, Pod, PodStatus } from '../../api/types/pod.ts';
import { shouldRestart, type Attempt } from './actions.ts';

type Terminated = NonNullable<ContainerState['terminated']>;

/**
 * Returns, by name, the final states of containers that the runtime no longer has and that must not run again.
 * Containers are lost with their sandbox, which is replaced after a reboot, so `reported` is the only record of
 * them. Init containers that succeeded are excluded, because they run again in a new sandbox.
 */
export function lostContainers(
  pod: Pod,
  reported: PodStatus | undefined,
  containers: readonly Attempt[],
): ReadonlyMap<string, Terminated> {
  const lost = new Map<string, Terminated>();
  let restartsAll = containers.some(({ forcedRestart }) => forcedRestart === 'pod');
  for (const status of allContainerStatuses(reported)) {
    const { name } = status;
    const end = endOf(status);
    if (end === undefined || containers.some((each) => each.name === name)) continue;
    restartsAll ||= restartsAllAfter(end.exitCode, pod.spec, name);
    const init = pod.spec.initContainers?.find((each) => each.name === name);
    const isRepeated = init !== undefined && !isSidecar(init) && end.exitCode === 0;
    if (!isRepeated && !shouldRestart(pod, name, end.exitCode)) lost.set(name, end);
  }
  if (!restartsAll) return lost;
  // Even a restart of all containers leaves out the ephemeral ones.
  return new Map(
    [...lost].filter(([name]) => pod.spec.ephemeralContainers?.some((each) => each.name === name)),
  );
}

/**
 * Restores an exit or a failed start that the runtime has reported and then lost, as after a full disk and a power
 * cut.
 */
export function withReportedExit(attempt: Attempt, reported: PodStatus | undefined): Attempt {
  const end = allContainerStatuses(reported).find(({ name }) => name === attempt.name)?.state?.terminated;
  if (attempt.state === 'Running' || !end?.containerID?.endsWith(`//${attempt.id}`)) return attempt;
  const { exitCode, reason = '', message = '' } = end;
  if (attempt.state === 'Exited')
    return exitCode === attempt.exitCode ? attempt : { ...attempt, exitCode, reason, message };
  const finishedAtMillis = parseTime(end.finishedAt ?? '') ?? attempt.createdAtMillis;
  return { ...attempt, state: 'Exited', exitCode, reason, message, finishedAtMillis };
}

function endOf({ state, containerID }: ContainerStatus): Terminated | undefined {
  if (state?.running === undefined) return state?.terminated;
  return {
    exitCode: 137,
    reason: 'ContainerStatusUnknown',
    message: 'exit status unknown: the container runtime no longer has the container',
    startedAt: state.running.startedAt,
    ...(containerID !== undefined && { containerID }),
  };
}

/**
 * Returns the status to report while no container runs. As upstream, the containers that a finished pod was waiting
 * for count as terminated, because kubectl would otherwise show a reason such as ContainerCreating.
 */
export function endingWaitingContainers(status: PodStatus): PodStatus {
  const { phase, conditions, initContainerStatuses, containerStatuses } = status;
  if ((phase !== 'Succeeded' && phase !== 'Failed') || containerStatuses === undefined) return status;
  const message = 'The container could not be located when the pod was terminated';
  const unknown = { exitCode: 137, reason: 'ContainerStatusUnknown', message };
  const end = (one: ContainerStatus): ContainerStatus => {
    // A sidecar can be waiting for its restart when the other containers finish.
    const last = one.lastState?.terminated;
    const terminated = last !== undefined && last.containerID === one.containerID ? last : unknown;
    return one.state?.waiting ? { ...one, state: { terminated } } : one;
  };
  const isInitialized = conditions?.some((one) => one.type === 'Initialized' && one.status === 'True');
  const inits = initContainerStatuses?.map((one) => (one.containerID === undefined ? one : end(one)));
  // Those after the first incomplete init container were never due.
  const due = inits?.find((one) => one.state?.terminated?.exitCode !== 0);
  return {
    ...status,
    ...(inits && { initContainerStatuses: inits.map((one) => (one === due ? end(one) : one)) }),
    ...((isInitialized === true || due === undefined) && { containerStatuses: containerStatuses.map(end) }),
  };
}

/**
 * Returns the closest status to `desired` that the API server accepts after `stored`. Unless the pod's restart
 * policy is Always, an init container that has succeeded must stay terminated, even while it runs again in a new
 * sandbox. Otherwise every update would be rejected, and the pod could not be deleted.
 */
export function keepingCompletedInitContainers(
  { spec }: Pod,
  desired: PodStatus,
  stored: PodStatus | undefined,
): PodStatus {
  if (
    (spec.restartPolicy ?? 'Always') === 'Always' ||
    canRestartAll(spec) ||
    desired.initContainerStatuses === undefined
  )
    return desired;
  const initContainerStatuses = desired.initContainerStatuses.map((status) => {
    const before = stored?.initContainerStatuses?.find(({ name }) => name === status.name);
    const container = spec.initContainers?.find(({ name }) => name === status.name);
    if (before?.state?.terminated?.exitCode !== 0 || status.state?.terminated !== undefined) return status;
    if (container === undefined || isSidecar(container)) return status;
    // A failure of the new run is reported. Any state may follow that.
    const failure = status.lastState?.terminated;
    return failure === undefined || failure.exitCode === 0
      ? before
      : { ...status, state: { terminated: failure } };
  });
  return { ...desired, initContainerStatuses };
}
