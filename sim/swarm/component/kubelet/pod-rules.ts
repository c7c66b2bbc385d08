import { equalJson } from '../../../../src/api/formats/json.ts';
import { allContainerStatuses, isSidecar } from '../../../../src/api/pods/all-containers.ts';
import { isMirror } from '../../../../src/api/pods/annotations.ts';
import { isPodActive, isPodReady } from '../../../../src/api/pods/state.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import { keyOf } from '../../../../src/client/informer.ts';
import { pods } from '../../../../src/client/resources.ts';
import {
  graceMillisOf,
  restartAfter,
  roleOf,
  statusOf,
} from '../../../checks/checkers/cluster/pod-policies.ts';
import { defineRules } from '../../../checks/rules/rule.ts';
import { tracksOfKind } from '../../../cluster/cluster-state.ts';
import type { ProbeKind } from '../../../cluster/containers/behaviour.ts';
import { fitsNode } from './goals.ts';
import { type Machine, timing } from './machine.ts';
import { type Attempt, containerIn, hasFailed, hasPassed, hookOutcome } from './processes.ts';

const rules = defineRules('kubelet', {
  'justified-starts': 'A container starts at a free address, in its turn, and only while its pod is active.',
  'restart-policy': 'A container runs again only if its policy, a rule, a probe or a new spec requires it.',
  'restart-backoff': 'The delay between the restarts of a container doubles up to its maximum.',
  probes: 'Probes start in order and after their delay, and take effect at their thresholds.',
  'justified-stops': 'A container is stopped only for a cause.',
  'grace-period': 'A container gets SIGTERM after its preStop hook, and SIGKILL after its grace period.',
  'own-status': "A pod's status has the runs, exit codes, shortages and evictions that really occurred.",
});

/** The longest sync of a pod without faults, including its pulls and its waits for devices. */
const syncMillisMax = 20_000;
/** The longest time that a probe is in flight. */
const probeMillisMax = 50;

/** Subscribes the rules that need the exit codes, signals and probe results of the node's processes. */
export function checkPods(machine: Machine): void {
  const { processes, run } = machine;
  processes.onStart.add((attempt) => attempt.pod && checkStart(machine, attempt.pod, attempt));
  processes.onSignal.add((attempt, isKill) => attempt.pod && checkSignal(machine, attempt, isKill));
  processes.onProbe.add((attempt, kind) => checkProbe(machine, attempt, kind));
  run.onChange(pods, ({ before, object }, call) => {
    if (call?.verb === 'patch' && !isMirror(object)) checkStatus(machine, before!, object);
  });
}

function checkerOf({ run }: Machine, { uid, name }: Pick<Attempt, 'uid' | 'name'>) {
  return (rule: keyof typeof rules, holds: boolean, problem: string): void =>
    run.check(rules[rule], holds, () => `container ${name} of ${uid} ${problem}`);
}

/** Returns the exit codes that the kubelet can have seen. A fault can fail a start or lose an exit status. */
function exitCodesOf(machine: Machine, uid: string, name: string): number[] {
  const exits = machine.processes.of(uid, name).flatMap(({ exitCode }) => exitCode ?? []);
  return machine.hadLocalFault(uid) ? [...exits, 128, 137] : exits;
}

function restartsAll(machine: Machine, pod: Pod): boolean {
  return [...(pod.spec.initContainers ?? []), ...pod.spec.containers].some((one) =>
    exitCodesOf(machine, pod.metadata.uid, one.name).some(
      (code) => restartAfter(pod, one, code) === 'RestartAllContainers',
    ),
  );
}

/** Reports whether an attempt has a reason to be replaced under any restart policy. */
function isOutdated(machine: Machine, { uid, name, container, plan, pod }: Attempt): boolean {
  const isChanged = machine.processes.versionsOf(uid).some(({ object }) => {
    const { image, resources, resizePolicy = [] } = containerIn(object, name) ?? container;
    const isResized = !equalJson(
      [resources, object.spec.resources],
      [container.resources, pod!.spec.resources],
    );
    const restarts = resizePolicy.some(({ restartPolicy }) => restartPolicy === 'RestartContainer');
    return image !== plan.config.image || (isResized && restarts);
  });
  return (isChanged && roleOf(pod!, name) !== 'init') || restartsAll(machine, pod!);
}

function checkStart(machine: Machine, pod: Pod, attempt: Attempt): void {
  const { processes } = machine;
  const { uid, name, instance, startedAtMillis, plan } = attempt;
  const check = checkerOf(machine, attempt);
  const sharesAddress = processes.running().some((one) => one.uid !== uid && one.plan.ip === plan.ip);
  check('justified-starts', !sharesAddress, `started with ${plan.ip}, which another pod has`);
  // The kubelet acts on its cache, and not on the responses to its writes.
  const seen = instance.seen
    .history(pods, keyOf(pod))
    .filter(({ object, via }) => object.metadata.uid === uid && via !== 'response');
  const end = seen.find(({ object, via }) => via === 'DELETED' || !isPodActive(object));
  const isLate = end && startedAtMillis > end.atMillis + syncMillisMax && machine.isCalmSince(end.atMillis);
  check('justified-starts', !isLate && end !== seen[0], 'started after the kubelet saw its pod end');
  for (const init of roleOf(pod, name) === 'ephemeral' ? [] : (pod.spec.initContainers ?? [])) {
    if (init.name === name) break;
    const isDone = (one: Attempt): boolean =>
      isSidecar(init) ? hasPassed(one, 'startup') : one.exitCode === 0;
    check('justified-starts', processes.of(uid, init.name).some(isDone), `started before ${init.name}`);
  }
  for (const other of processes.running(uid))
    check('justified-starts', !isInHook(machine, other), `started during the hook of ${other.name}`);
  const last = processes.of(uid, name).at(-1);
  if (last === undefined || isOutdated(machine, last)) return;
  check('restart-policy', mayRestart(machine, last, seen[0]!.object), 'ran again');
  const streak = processes.of(uid, name).filter((one) => one.instance === instance);
  const { initialMillis, maxMillis, resetMillis } = timing.restartBackoff;
  if (streak.length < 2 || startedAtMillis - streak[0]!.startedAtMillis > resetMillis * 0.9) return;
  const backoffMillis = Math.min(maxMillis, initialMillis * 2 ** (streak.length - 2));
  check('restart-backoff', startedAtMillis - last.endedAtMillis! > backoffMillis * 0.9, 'restarted early');
}

function isInHook(machine: Machine, { startedAtMillis, container, endedAtMillis }: Attempt): boolean {
  const endMillis = startedAtMillis + hookOutcome(container, 'postStart').millis * 0.9;
  return machine.isCalmSince(startedAtMillis) && !endedAtMillis && machine.run.world.now < endMillis;
}

/** `listed` is the first version of the pod that the current kubelet process received. */
function mayRestart(machine: Machine, last: Attempt, listed: Pod): boolean {
  const { name, container, plan, exitCode, startedAtMillis } = last;
  const { exemptions } = machine.run;
  if (restartAfter(listed, container, exitCode!) !== undefined) return true;
  if (last.powerCuts !== machine.host.powerCuts || mayHaveForgottenEnd(machine, listed, startedAtMillis)) {
    const { state: { terminated, waiting } = {}, containerID = '' } = statusOf(listed, name) ?? {};
    const isLost = waiting !== undefined || !containerID.endsWith(plan.id) || roleOf(listed, name) === 'init';
    const restarts = restartAfter(listed, container, terminated?.exitCode ?? 137) !== undefined;
    if (exemptions.grant('exempt-lost-container-run', plan.id, isLost || restarts)) return true;
  }
  if ((container.restartPolicy ?? listed.spec.restartPolicy) === 'Never') return false;
  if (hasFailed(last, 'startup') || hasFailed(last, 'liveness')) return true;
  const isProbed = failedAfterExit(machine, last, 'startup') || failedAfterExit(machine, last, 'liveness');
  return exemptions.grant('exempt-probed-after-exit', plan.id, isProbed);
}

/** Reports whether a probe reached its failure threshold before the kubelet must have observed the exit. */
function failedAfterExit(machine: Machine, attempt: Attempt, kind: ProbeKind): boolean {
  const { container, probes, probedAtMillis, endedAtMillis = 0 } = attempt;
  const dueMillis = machine.isCalmSince(endedAtMillis) ? endedAtMillis + syncMillisMax : Infinity;
  const late = [...probedAtMillis[kind]].filter(
    (at) => at > endedAtMillis - probeMillisMax && at <= dueMillis,
  );
  // The exit can also fail a probe that the container has passed, before its response is sent.
  const earlier = /(-*)\+?$/.exec(probes[kind])![1]!;
  return (
    late.length > 0 && earlier.length + late.length >= (container[`${kind}Probe`]?.failureThreshold ?? 3)
  );
}

/** A kubelet that has stopped a pod can exit before it reports that. The next one then replaces the sandbox. */
function mayHaveForgottenEnd(
  { run, evictable, processes }: Machine,
  { metadata: { uid }, spec }: Pod,
  sinceMillis: number,
): boolean {
  const wasStopped = processes
    .of(uid)
    .flatMap(({ signals }) => signals)
    .some(({ instance, atMillis }) => atMillis >= sinceMillis && instance !== run.instances.at(-1));
  return wasStopped && (evictable.has(uid) || spec.activeDeadlineSeconds !== undefined);
}

/** Reports whether a record of the pod can have been lost since a time, which defaults to its creation. */
function mayHaveLostRecord(machine: Machine, pod: Pod, sinceMillis?: number): boolean {
  return (
    machine.hadLocalFault(pod.metadata.uid, sinceMillis) ||
    mayHaveForgottenEnd(machine, pod, sinceMillis ?? 0)
  );
}

function checkProbe(machine: Machine, attempt: Attempt, kind: ProbeKind): void {
  const { uid, container, probes, signals, startedAtMillis } = attempt;
  const check = checkerOf(machine, attempt);
  const { initialDelaySeconds = 0, periodSeconds = 10, failureThreshold = 3 } = container[`${kind}Probe`]!;
  check('probes', kind === 'startup' || hasPassed(attempt, 'startup'), 'was probed before it had started');
  const { object: pod, isRemoval } = machine.processes.versionsOf(uid).at(-1)!;
  if (!machine.isCalmSince(startedAtMillis - 1000) || isRemoval || !isPodActive(pod)) return;
  const dueMillis = startedAtMillis + 900 * (initialDelaySeconds + periodSeconds * (probes[kind].length - 1));
  check('probes', machine.run.world.now >= dueMillis - 1000, `had a ${kind} probe too early`);
  const lagSeconds = (syncMillisMax / 2 + hookOutcome(container, 'preStop').millis) / 1000;
  const failures = /-*$/.exec(probes[kind])![0].length;
  if ((failures - failureThreshold) * periodSeconds <= lagSeconds) return;
  if (kind === 'readiness') check('probes', !isPodReady(pod), 'is still ready');
  else check('probes', signals.length > 0 || mayEnd(machine, pod), 'is not restarted');
}

/** Reports whether a pod's deadline, an eviction, a rejection or the exits of its containers can have ended it. */
function mayEnd(machine: Machine, pod: Pod): boolean {
  const { uid, creationTimestamp } = pod.metadata;
  const { activeDeadlineSeconds = Infinity, initContainers = [], containers } = pod.spec;
  const isOverdue =
    machine.run.api.wallMillis() - Date.parse(creationTimestamp!) >= 1000 * (activeDeadlineSeconds - 2);
  const finalCodesOf = (one: Attempt['container']): number[] =>
    machine.processes.running(uid, one.name).length > 0
      ? []
      : exitCodesOf(machine, uid, one.name).filter((code) => !restartAfter(pod, one, code));
  const isDone =
    containers.every((one) => finalCodesOf(one).length > 0) ||
    initContainers.flatMap(finalCodesOf).some(Boolean);
  return isOverdue || isDone || machine.evictable.has(uid);
}

function checkSignal(machine: Machine, attempt: Attempt, isKill: boolean): void {
  const { uid, container, failedAtMillis = Infinity } = attempt;
  const check = checkerOf(machine, attempt);
  const versions = machine.processes.versionsOf(uid);
  const { object: pod, isRemoval } = versions.at(-1)!;
  if (isRemoval || mayEnd(machine, pod) || isOutdated(machine, attempt) || machine.hookHasFailed(attempt))
    return;
  const endMillis = versions.find(({ object }) => !isPodActive(object))?.atMillis ?? Infinity;
  const causeMillis = Math.min(endMillis, failedAtMillis);
  check('justified-stops', causeMillis < Infinity, 'was stopped without a cause');
  const probeSeconds = (['startup', 'liveness'] as const)
    .filter((kind) => hasFailed(attempt, kind))
    .flatMap((kind) => container[`${kind}Probe`]?.terminationGracePeriodSeconds ?? []);
  const graceMillis = Math.min(
    ...versions.flatMap(({ object }) =>
      isPodActive(object) && !attempt.failedAtMillis ? [] : graceMillisOf(object),
    ),
    ...probeSeconds.map((seconds) => seconds * 1000),
    isKill ? Infinity : hookOutcome(container, 'preStop').millis,
  );
  const isInTime = machine.run.world.now - causeMillis >= graceMillis * 0.9;
  check('grace-period', isInTime, `was ${isKill ? 'killed' : 'stopped'} too early`);
}

function checkStatus(machine: Machine, before: Pod, pod: Pod): void {
  const { uid } = pod.metadata;
  const { phase, reason } = pod.status ?? {};
  const isJustified = reason === before.status?.reason || mayFail(machine, pod, reason);
  const hasRegressed =
    before.status?.phase === 'Running' &&
    phase === 'Pending' &&
    machine.isCalmSince(0) &&
    !machine.hadLocalFault(uid);
  machine.run.check(
    rules['own-status'],
    isJustified && !hasRegressed,
    () => `${uid} became ${reason ?? phase}`,
  );
  for (const { name, containerID, ready, started, restartCount, state } of allContainerStatuses(pod.status)) {
    const attempt = machine.processes.attempts.find(({ plan }) => containerID?.endsWith(plan.id));
    if (attempt === undefined) continue;
    const check = checkerOf(machine, { uid, name });
    check('own-status', attempt.uid === uid && attempt.name === name, 'has the status of another');
    check('own-status', !state?.running || !isInHook(machine, attempt), 'is running during its hook');
    check('probes', !(started || ready) || hasPassed(attempt, 'startup'), 'counts as started too early');
    check('probes', !ready || hasPassed(attempt, 'readiness'), 'counts as ready too early');
    const { exitCode = attempt.exitCode } = state?.terminated ?? {};
    // As upstream, the exit code decides whether a container restarts after a failed postStart hook.
    const wasRestarting =
      isPodActive(before) &&
      pod.status?.phase === 'Succeeded' &&
      roleOf(pod, name) === 'regular' &&
      attempt.signals.length > 0 &&
      (attempt.container.restartPolicy ?? pod.spec.restartPolicy) !== 'Never' &&
      !machine.evictable.has(uid) &&
      !machine.hookHasFailed(attempt);
    const isLost = (sinceMillis: number | undefined): boolean =>
      machine.run.exemptions.grant(
        'exempt-lost-container-run',
        attempt.plan.id,
        mayHaveLostRecord(machine, pod, sinceMillis),
      );
    const { startedAtMillis } = attempt;
    check('own-status', exitCode === attempt.exitCode || isLost(startedAtMillis), 'has a wrong exit code');
    check('own-status', !wasRestarting || isLost(startedAtMillis), 'ended during its restart');
    const runs = machine.processes.of(uid, name);
    const previous = runs[runs.indexOf(attempt) - 1];
    // A count that continues from the previous run inherits the error of any earlier loss.
    const continues = restartCount === (previous?.plan.config.attempt ?? -1) + 1;
    const isCounted =
      runs[restartCount] === attempt || isLost(continues ? undefined : previous?.startedAtMillis);
    check('own-status', isCounted, 'has a wrong restart count');
  }
}

function mayFail(machine: Machine, pod: Pod, reason = ''): boolean {
  if (reason === 'Evicted' || reason === 'Terminated' || reason === 'NodeShutdown')
    return machine.evictable.has(pod.metadata.uid);
  if (reason === 'OutOfcpu' || reason === 'OutOfmemory') return !fitsNode(rivalsOf(machine, pod));
  if (reason === 'NodeAffinity') return (pod.spec.nodeSelector ?? pod.spec.affinity) !== undefined;
  return reason !== 'UnexpectedAdmissionError' || machine.processes.programs.has('plugin');
}

/** Returns each spec of the pods that had not ended when this one was created. */
function rivalsOf({ run, processes }: Machine, { metadata }: Pod): Pod[] {
  const { revision } = processes.versionsOf(metadata.uid)[0]!;
  return tracksOfKind(run.bus.state.history.ofKind('Pod'), pods)
    .filter(
      (track) => !track.some((one) => one.revision < revision && (one.isRemoval || !isPodActive(one.object))),
    )
    .flatMap((track) => [
      ...new Map(track.map(({ object }) => [object.metadata.generation, object])).values(),
    ]);
}
