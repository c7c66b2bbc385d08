import { allContainerStatuses, isSidecar } from '../../api/pods/all-containers.ts';
import { restartsAfter } from '../../api/pods/restarts.ts';
import type { Container, Pod } from '../../api/types/pod.ts';
import type { PodSandbox, RuntimeContainer } from '../runtime/runtime.ts';
import { isStatic } from './static-pods.ts';

/** One attempt of a container. */
export interface Attempt extends RuntimeContainer {
  /** Set if it restarts whatever its exit code: alone, or with the whole pod, which then initializes again. */
  readonly forcedRestart?: 'container' | 'pod' | undefined;
}

/** All inputs that determine the next actions for a pod. */
export interface PodView {
  readonly pod: Pod;
  /** The pod was removed from the API, or replaced by another pod with the same name. */
  readonly vanished: boolean;
  /** The pod was reported as Succeeded or Failed, so none of its containers may run again. */
  readonly finished: boolean;
  /** Caps the pod's termination grace period, for evictions and node shutdown. */
  readonly graceMillis?: number | undefined;
  /** The disk is short, so a finished pod's containers are removed with their logs. */
  readonly discardsDead?: boolean;
  readonly sandbox: PodSandbox | undefined;
  /** Every attempt of every container in the sandbox, sorted by name and attempt. */
  readonly containers: readonly Attempt[];
  /** Names of containers that ended in an earlier sandbox and must not run again. */
  readonly lost?: Pick<ReadonlySet<string>, 'has'>;
  /** IDs of containers whose liveness or startup probe has failed. */
  readonly unhealthy: ReadonlySet<string>;
  /** IDs of containers whose postStart hook has failed. */
  readonly failedHooks?: ReadonlySet<string>;
  /** By container ID, the grace periods of stops that have begun. They are completed even if their cause has ended. */
  readonly stops?: ReadonlyMap<string, number>;
  /** IDs of containers that must restart to apply a resize. */
  readonly needsRestart: ReadonlySet<string>;
  /** IDs of running containers whose startup probe, if any, has succeeded. */
  readonly started: ReadonlySet<string>;
  /** Returns the earliest monotonic time at which the named container may start. */
  readonly startableAtMillis: (name: string) => number;
  readonly nowMillis: number;
}

export type StopReason =
  | 'terminating'
  | 'unhealthy'
  | 'outdated'
  | 'restartingAll'
  | 'failedHook'
  | 'resumed';

export type PodAction =
  | { readonly type: 'runSandbox' }
  | { readonly type: 'removeSandbox' }
  | { readonly type: 'stopSandbox' }
  | { readonly type: 'startContainer'; readonly container: Container; readonly attempt: number }
  | {
      readonly type: 'stopContainer';
      readonly id: string;
      readonly name: string;
      readonly graceMillis: number;
      readonly reason: StopReason;
    };

export interface PodPlan {
  readonly actions: readonly PodAction[];
  /** When to sync again if no event arrives first. Infinity means never. */
  readonly wakeAtMillis: number;
  /** The pod is being deleted and none of its containers is running. */
  readonly terminated: boolean;
  /** The pod has been removed from both the API and this node. */
  readonly gone: boolean;
}

/** Returns the latest attempt of each container, by name. */
export function latestAttempts(containers: readonly Attempt[]): Map<string, Attempt> {
  const latest = new Map<string, Attempt>();
  for (const container of containers) {
    const known = latest.get(container.name);
    if (known === undefined || known.attempt < container.attempt) latest.set(container.name, container);
  }
  return latest;
}

/** Reports whether the named container should restart after exiting with `exitCode`. */
export function shouldRestart({ spec }: Pod, name: string, exitCode: number): boolean {
  const { restartPolicy: policy = 'Always', initContainers = [] } = spec;
  const init = initContainers.find((each) => each.name === name);
  // An init container that has succeeded never runs again.
  if (init !== undefined && !isSidecar(init) && exitCode === 0) return false;
  if (spec.ephemeralContainers?.some((each) => each.name === name) === true) return false;
  return restartsAfter(exitCode, init ?? spec.containers.find((each) => each.name === name) ?? {}, policy);
}

/** Reports whether the attempt has exited and no other will follow. */
export function isFinished(pod: Pod, attempt: Attempt | undefined): boolean {
  if (attempt?.state !== 'Exited' || attempt.forcedRestart !== undefined) return false;
  return !shouldRestart(pod, attempt.name, attempt.exitCode ?? 0);
}

/** Returns the containers that must still be killed for a RestartAllContainers rule. */
export function blockingRestart(containers: readonly Attempt[]): readonly Attempt[] {
  return containers.filter(({ state, forcedRestart }) => state === 'Running' && forcedRestart === 'pod');
}

/**
 * Reports whether initialization is complete. Once a regular container has been created, it is repeated only if
 * all containers restart.
 */
export function isInitialized(
  { spec }: Pod,
  latest: ReadonlyMap<string, Attempt>,
  started: ReadonlySet<string>,
): boolean {
  if (spec.containers.some(({ name }) => latest.has(name) && latest.get(name)?.forcedRestart !== 'pod'))
    return true;
  return (spec.initContainers ?? []).every((container) => isInitStepComplete(container, latest, started));
}

/**
 * Reports whether the next init container may start: this one has succeeded, or is a sidecar that has
 * started.
 */
function isInitStepComplete(
  container: Container,
  latest: ReadonlyMap<string, Attempt>,
  started: ReadonlySet<string>,
): boolean {
  const current = latest.get(container.name);
  if (current?.forcedRestart === 'pod') return false;
  if (isSidecar(container)) return current?.state === 'Running' && started.has(current.id);
  return current?.state === 'Exited' && current.exitCode === 0;
}

/**
 * Reports whether all regular containers have exited and will not restart, in which case the sidecars are
 * stopped.
 */
function areContainersFinished({ pod, lost }: PodView, latest: ReadonlyMap<string, Attempt>): boolean {
  return pod.spec.containers.every(
    ({ name }) => lost?.has(name) === true || isFinished(pod, latest.get(name)),
  );
}

/**
 * Returns the containers to stop now. Sidecars stop after all other containers, one at a time in reverse
 * order.
 */
function nextToStop({ spec }: Pod, running: readonly Attempt[]): readonly Attempt[] {
  const sidecars = (spec.initContainers ?? []).filter(isSidecar).map(({ name }) => name);
  const others = running.filter(({ name }) => !sidecars.includes(name));
  if (others.length > 0) return others;
  return running.toSorted((a, b) => sidecars.indexOf(b.name) - sidecars.indexOf(a.name)).slice(0, 1);
}

/** Returns the time between SIGTERM and SIGKILL. As in the upstream kubelet, it is at least one second. */
export function graceMillisOf(pod: Pod): number {
  const seconds = pod.metadata.deletionGracePeriodSeconds ?? pod.spec.terminationGracePeriodSeconds ?? 30;
  return Math.max(1, seconds) * 1000;
}

/** Returns the grace period after a probe failure. The probe can override the pod's grace period. */
function unhealthyGraceMillisOf(
  pod: Pod,
  { livenessProbe, startupProbe }: Container,
  hasStarted: boolean,
): number {
  const seconds = (hasStarted ? livenessProbe : (startupProbe ?? livenessProbe))
    ?.terminationGracePeriodSeconds;
  return seconds === undefined ? graceMillisOf(pod) : Math.max(1, seconds) * 1000;
}

/**
 * Returns the next actions for a pod, like upstream's computePodActions. The plan depends only on the current
 * state, so a lost event can delay it but not change it.
 */
export function planPod(view: PodView): PodPlan {
  const { pod, sandbox, containers } = view;
  const running = containers.filter((container) => container.state === 'Running');
  const graceMillis = Math.min(view.graceMillis ?? Infinity, graceMillisOf(pod));
  const stopAll = nextToStop(pod, running).map((each) => stop(each, graceMillis, 'terminating'));

  if (view.vanished || pod.metadata.deletionTimestamp !== undefined) {
    const actions: PodAction[] = [...stopAll];
    if (view.vanished && running.length === 0 && sandbox !== undefined)
      actions.push({ type: 'removeSandbox' });
    // A finalizer can keep the pod for any time, but its address and host ports count as free.
    else if (running.length === 0 && sandbox?.state === 'Ready' && pod.metadata.finalizers?.length)
      actions.push({ type: 'stopSandbox' });
    return plan(actions, {
      terminated: running.length === 0,
      gone: view.vanished && sandbox === undefined,
    });
  }

  if (view.finished) {
    // Stopping the sandbox releases the pod's IP and retains its logs. An evicted pod's sandbox is removed
    // instead, to free disk space.
    const actions: PodAction[] = [...stopAll];
    if (running.length > 0 || sandbox === undefined) return plan(actions);
    const freesDisk = view.discardsDead === true || pod.status?.reason === 'Evicted';
    if (freesDisk && isEndRecorded(pod)) actions.push({ type: 'removeSandbox' });
    else if (sandbox.state === 'Ready') actions.push({ type: 'stopSandbox' });
    return plan(actions);
  }

  const latest = latestAttempts(containers);
  if (areContainersFinished(view, latest)) return plan(stopAll);

  if (sandbox === undefined) {
    const atMillis = view.startableAtMillis('');
    return atMillis > view.nowMillis ? plan([], { wakeAtMillis: atMillis }) : plan([{ type: 'runSandbox' }]);
  }

  if (sandbox.state === 'NotReady')
    return plan(areFinalExitsRecorded(pod, latest) ? [{ type: 'removeSandbox' }] : []);
  const blocking = blockingRestart(containers);
  if (blocking.length > 0) return plan(blocking.map((each) => stop(each, 0, 'restartingAll')));
  const actions: PodAction[] = [];
  let wakeAtMillis = Number.POSITIVE_INFINITY;
  // Ephemeral containers do not wait for init containers, because the user may be debugging those.
  for (const container of [...dueContainers(view, latest), ...(pod.spec.ephemeralContainers ?? [])]) {
    if (view.lost?.has(container.name) === true) continue;
    const current = latest.get(container.name);
    if (current?.state === 'Running') {
      if (view.unhealthy.has(current.id))
        actions.push(
          stop(current, unhealthyGraceMillisOf(pod, container, view.started.has(current.id)), 'unhealthy'),
        );
      else if (isOutdated(view, container, current)) actions.push(stop(current, graceMillis, 'outdated'));
      continue;
    }
    // A container that was created but never started (after a full disk or an agent crash) always gets
    // another attempt.
    if (isFinished(pod, current)) continue;
    const atMillis = view.startableAtMillis(container.name);
    if (atMillis > view.nowMillis) {
      wakeAtMillis = Math.min(wakeAtMillis, atMillis);
    } else {
      actions.push({
        type: 'startContainer',
        container,
        attempt: nextAttempt(pod, container.name, current),
      });
    }
  }
  for (const each of running) {
    if (actions.some((action) => action.type === 'stopContainer' && action.id === each.id)) continue;
    const begunGraceMillis = view.stops?.get(each.id);
    if (view.failedHooks?.has(each.id) === true) actions.push(stop(each, graceMillis, 'failedHook'));
    else if (begunGraceMillis !== undefined) actions.push(stop(each, begunGraceMillis, 'resumed'));
  }
  return plan(actions, { wakeAtMillis });
}

/** Reports whether the API has the pod's final status, so that the runtime's records are no longer needed. */
export function isEndRecorded({ status }: Pod): boolean {
  if (status?.phase !== 'Failed' && status?.phase !== 'Succeeded') return false;
  return allContainerStatuses(status).every(({ state }) => state?.running === undefined);
}

/**
 * Reports whether the API has the exit of each container that must not run again. Until then the sandbox has the only
 * record of that exit, and a kubelet that restarted without it would start the container. A static pod cannot wait,
 * because it must run without the API.
 */
function areFinalExitsRecorded(pod: Pod, latest: ReadonlyMap<string, Attempt>): boolean {
  if (isStatic(pod)) return true;
  const recorded = allContainerStatuses(pod.status).map(({ state }) => state?.terminated?.containerID);
  return latest.values().every((attempt) => {
    const { id, name, exitCode } = attempt;
    // An init container that has succeeded runs again in the new sandbox.
    const isRepeated = exitCode === 0 && pod.spec.initContainers?.some((each) => each.name === name) === true;
    return isRepeated || !isFinished(pod, attempt) || recorded.some((each) => each?.endsWith(`//${id}`));
  });
}

/** Reports whether the plan starts a container in place of one that ran another image. */
export function replacesImage({ actions }: PodPlan, containers: readonly Attempt[]): boolean {
  const latest = latestAttempts(containers);
  return actions.some((action) => {
    if (action.type !== 'startContainer') return false;
    const before = latest.get(action.container.name);
    return before?.state === 'Exited' && before.image !== action.container.image;
  });
}

/**
 * Returns the number of a container's next attempt. It continues from the restart count in the API if the
 * runtime has lost attempts, as after a reboot.
 */
function nextAttempt({ status }: Pod, name: string, current: Attempt | undefined): number {
  const reported = allContainerStatuses(status).find((each) => each.name === name);
  const lastReported = reported?.containerID === undefined ? -1 : reported.restartCount;
  return Math.max(current?.attempt ?? -1, lastReported) + 1;
}

/**
 * Reports whether the container must be restarted for a new image or a resize. Init containers other than
 * sidecars, and ephemeral containers, run to their end.
 */
function isOutdated({ pod, needsRestart }: PodView, container: Container, current: Attempt): boolean {
  if (!pod.spec.containers.includes(container) && !isSidecar(container)) return false;
  // A restart that an earlier kubelet process began is completed.
  return (
    current.image !== container.image || needsRestart.has(current.id) || current.forcedRestart !== undefined
  );
}

/**
 * Returns the containers that should be running now. Init containers run in order, each after the previous
 * one has succeeded or, for a sidecar, started.
 */
function dueContainers(
  { pod, started }: PodView,
  latest: ReadonlyMap<string, Attempt>,
): readonly Container[] {
  const { initContainers = [], containers } = pod.spec;
  if (isInitialized(pod, latest, started)) return [...initContainers.filter(isSidecar), ...containers];
  const next = initContainers.findIndex((container) => !isInitStepComplete(container, latest, started));
  return initContainers.filter((container, i) => i === next || (i < next && isSidecar(container)));
}

function stop(container: Attempt, graceMillis: number, reason: StopReason): PodAction {
  return { type: 'stopContainer', id: container.id, name: container.name, graceMillis, reason };
}

function plan(actions: readonly PodAction[], rest?: Partial<Omit<PodPlan, 'actions'>>): PodPlan {
  return { actions, wakeAtMillis: Number.POSITIVE_INFINITY, terminated: false, gone: false, ...rest };
}
