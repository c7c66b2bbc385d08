import { allContainerStatuses, isSidecar } from '../../api/pods/all-containers.ts';
import { restartsAfter } from '../../api/pods/restarts.ts';
import type { Container, Pod } from '../../api/types/core.ts';
import type { PodSandbox, RuntimeContainer } from '../runtime/runtime.ts';

/** All that decides what to do next with a pod. */
export interface PodView {
  readonly pod: Pod;
  /** It is gone from the API, or another of its name has taken its place. */
  readonly vanished: boolean;
  /** Succeeded or Failed was reported: nothing of it may run again. */
  readonly finished: boolean;
  /** Instead of the pod's own grace, where the node cannot wait so long. */
  readonly graceMillis?: number | undefined;
  readonly sandbox: PodSandbox | undefined;
  /** Of this sandbox, every attempt, in order of name and attempt. */
  readonly containers: readonly RuntimeContainer[];
  /** Containers, by id, whose liveness probe has failed. */
  readonly unhealthy: ReadonlySet<string>;
  /** Containers, by id, that get their new limits by a restart. */
  readonly outgrown: ReadonlySet<string>;
  /** Running containers, by id, whose startup probe, if any, has succeeded. */
  readonly started: ReadonlySet<string>;
  /** Monotonic time at which the container of that name may be started next. */
  readonly startableAtMillis: (name: string) => number;
  readonly nowMillis: number;
}

export type StopReason = 'terminating' | 'unhealthy' | 'outdated';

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
      readonly why: StopReason;
    };

export interface PodPlan {
  readonly actions: readonly PodAction[];
  /** When to look again even if nothing happens; Infinity for never. */
  readonly wakeAtMillis: number;
  /** It is being deleted and nothing of it runs any more. */
  readonly terminated: boolean;
  /** Nothing of it is left on this node. */
  readonly gone: boolean;
}

/** The latest attempt of each container, by name. */
export function latestAttempts(containers: readonly RuntimeContainer[]): Map<string, RuntimeContainer> {
  const latest = new Map<string, RuntimeContainer>();
  for (const container of containers) {
    const known = latest.get(container.name);
    if (known === undefined || known.attempt < container.attempt) latest.set(container.name, container);
  }
  return latest;
}

/** Whether the container of that name is to run again after it ended this way. */
export function wantsRestart({ spec }: Pod, name: string, exitCode: number): boolean {
  const { restartPolicy: policy = 'Always', initContainers = [] } = spec;
  const init = initContainers.find((each) => each.name === name);
  // An init container that has done its work has done it for good.
  if (init !== undefined && !isSidecar(init) && exitCode === 0) return false;
  if (spec.ephemeralContainers?.some((each) => each.name === name) === true) return false;
  return restartsAfter(exitCode, init ?? spec.containers.find((each) => each.name === name) ?? {}, policy);
}

/** Whether all that comes before the pod's own containers is done; it is not done again when they have begun. */
export function isInitialized(
  { spec }: Pod,
  latest: ReadonlyMap<string, RuntimeContainer>,
  started: ReadonlySet<string>,
): boolean {
  if (spec.containers.some(({ name }) => latest.has(name))) return true;
  return (spec.initContainers ?? []).every((container) => isPassed(container, latest, started));
}

/** Whether the next init container may start: this one is done, or runs beside it. */
function isPassed(
  container: Container,
  latest: ReadonlyMap<string, RuntimeContainer>,
  started: ReadonlySet<string>,
): boolean {
  const current = latest.get(container.name);
  if (isSidecar(container)) return current?.state === 'Running' && started.has(current.id);
  return current?.state === 'Exited' && current.exitCode === 0;
}

/** Whether none of the pod's own containers will run again: what runs beside them has nothing left to do. */
function isOver(pod: Pod, latest: ReadonlyMap<string, RuntimeContainer>): boolean {
  return pod.spec.containers.every(({ name }) => {
    const current = latest.get(name);
    return current?.state === 'Exited' && !wantsRestart(pod, name, current.exitCode ?? 0);
  });
}

/** Sidecars end after all others, the last one first. */
function nextToStop({ spec }: Pod, running: readonly RuntimeContainer[]): readonly RuntimeContainer[] {
  const sidecars = (spec.initContainers ?? []).filter(isSidecar).map(({ name }) => name);
  const others = running.filter(({ name }) => !sidecars.includes(name));
  if (others.length > 0) return others;
  return running.toSorted((a, b) => sidecars.indexOf(b.name) - sidecars.indexOf(a.name)).slice(0, 1);
}

/** The time between SIGTERM and SIGKILL; the API's 0 is at least one second here, as in the kubelet. */
export function graceMillisOf(pod: Pod): number {
  const seconds = pod.metadata.deletionGracePeriodSeconds ?? pod.spec.terminationGracePeriodSeconds ?? 30;
  return Math.max(1, seconds) * 1000;
}

/** A probe may be less patient than the pod with what it found dead. */
function unhealthyGraceMillisOf(pod: Pod, { livenessProbe, startupProbe }: Container): number {
  const seconds = (livenessProbe ?? startupProbe)?.terminationGracePeriodSeconds;
  return seconds === undefined ? graceMillisOf(pod) : Math.max(1, seconds) * 1000;
}

/**
 * What to do now (the kubelet's computePodActions): a function of what is, not of what happened, so a
 * lost event costs nothing but time.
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
    return plan(actions, {
      terminated: running.length === 0,
      gone: view.vanished && sandbox === undefined,
    });
  }

  if (view.finished) {
    // Its address is freed. Its logs stay until it is deleted, unless it was evicted: then its disk space is freed.
    const actions: PodAction[] = [...stopAll];
    if (running.length > 0 || sandbox === undefined) return plan(actions);
    if (isEvictionRecorded(pod)) actions.push({ type: 'removeSandbox' });
    else if (sandbox.state === 'Ready') actions.push({ type: 'stopSandbox' });
    return plan(actions);
  }

  if (sandbox === undefined) {
    const atMillis = view.startableAtMillis('');
    return atMillis > view.nowMillis ? plan([], { wakeAtMillis: atMillis }) : plan([{ type: 'runSandbox' }]);
  }

  const latest = latestAttempts(containers);
  if (isOver(pod, latest)) return plan(stopAll);
  // Earlier releases created the sandbox without the pod's sysctls, and then started no container in it.
  const lacksSysctls =
    (pod.spec.securityContext?.sysctls ?? []).length > 0 && sandbox.config.sysctls === undefined;
  if (sandbox.state === 'NotReady' || lacksSysctls) return plan([{ type: 'removeSandbox' }]);
  const actions: PodAction[] = [];
  let wakeAtMillis = Number.POSITIVE_INFINITY;
  // Who debugs does not wait for init containers: they may be what is wrong.
  for (const container of [...dueContainers(view, latest), ...(pod.spec.ephemeralContainers ?? [])]) {
    const current = latest.get(container.name);
    if (current?.state === 'Running') {
      if (view.unhealthy.has(current.id))
        actions.push(stop(current, unhealthyGraceMillisOf(pod, container), 'unhealthy'));
      else if (isOutdated(view, container, current)) actions.push(stop(current, graceMillis, 'outdated'));
      continue;
    }
    // One that was created and no more (a full disk, an agent that was killed) has not had its turn.
    if (current?.state === 'Exited' && !wantsRestart(pod, container.name, current.exitCode ?? 0)) continue;
    const atMillis = view.startableAtMillis(container.name);
    if (atMillis > view.nowMillis) {
      wakeAtMillis = Math.min(wakeAtMillis, atMillis);
    } else {
      actions.push({
        type: 'startContainer',
        container,
        attempt: current === undefined ? firstAttempt(pod, container.name) : current.attempt + 1,
      });
    }
  }
  return plan(actions, { wakeAtMillis });
}

/** Whether the API has the final status of an evicted pod, so that the runtime's records are no longer needed. */
function isEvictionRecorded({ status }: Pod): boolean {
  if (status?.phase !== 'Failed' || status.reason !== 'Evicted') return false;
  return allContainerStatuses(status).every(({ state }) => state?.running === undefined);
}

/** Whether the plan starts a container in place of one that ran another image. */
export function replacesImage({ actions }: PodPlan, containers: readonly RuntimeContainer[]): boolean {
  const latest = latestAttempts(containers);
  return actions.some((action) => {
    if (action.type !== 'startContainer') return false;
    const before = latest.get(action.container.name);
    return before?.state === 'Exited' && before.image !== action.container.image;
  });
}

/** In a new sandbox, after a reboot, the count goes on where the API has it. */
function firstAttempt({ status }: Pod, name: string): number {
  const told = allContainerStatuses(status).find((each) => each.name === name);
  return told?.containerID === undefined ? 0 : told.restartCount + 1;
}

/** Whether its pod describes another by now. One that might not come back is left to end by itself. */
function isOutdated(
  { pod, outgrown }: PodView,
  { name, image }: Container,
  current: RuntimeContainer,
): boolean {
  return (current.image !== image || outgrown.has(current.id)) && wantsRestart(pod, name, 0);
}

/** Those that are to run now: init containers one after the other, each when the one before it is done or has started. */
function dueContainers(
  { pod, started }: PodView,
  latest: ReadonlyMap<string, RuntimeContainer>,
): readonly Container[] {
  const { initContainers = [], containers } = pod.spec;
  if (isInitialized(pod, latest, started)) return [...initContainers.filter(isSidecar), ...containers];
  const next = initContainers.findIndex((container) => !isPassed(container, latest, started));
  return initContainers.filter((container, i) => i === next || (i < next && isSidecar(container)));
}

function stop(container: RuntimeContainer, graceMillis: number, why: StopReason): PodAction {
  return { type: 'stopContainer', id: container.id, name: container.name, graceMillis, why };
}

function plan(actions: readonly PodAction[], rest?: Partial<Omit<PodPlan, 'actions'>>): PodPlan {
  return { actions, wakeAtMillis: Number.POSITIVE_INFINITY, terminated: false, gone: false, ...rest };
}
