import { equalJson } from '../../../src/api/formats/json.ts';
import { allContainerStatuses } from '../../../src/api/pods/all-containers.ts';
import { isMirror } from '../../../src/api/pods/annotations.ts';
import { isPodActive, isPodReady, isPodTerminal } from '../../../src/api/pods/state.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { keyOf } from '../../../src/client/informer.ts';
import { pods } from '../../../src/client/resources.ts';
import type { Call } from '../instance.ts';
import type { Run } from '../run.ts';
import { type Machine, timing } from './machine.ts';
import type { Attempt, NodeProcesses } from './processes.ts';

/** The exit code for which generated pods may have a RestartAllContainers rule. */
export const restartAllCode = 42;
/** The longest sync of a pod without faults, including its pulls and its waits for devices. */
const syncMillisMax = 20_000;

/**
 * Checks each start, signal and status of the API's pods. Their containers are `init`, `sidecar`, `main`, `second`
 * and the ephemeral `debug`.
 */
export class PodRules {
  readonly #machine: Machine;
  readonly #run: Run;
  readonly #processes: NodeProcesses;
  /** The last version of every pod, by UID. */
  readonly #pods = new Map<string, Pod>();
  readonly #edited = new Set<string>();
  readonly #deletedAtMillis = new Map<string, number>();

  constructor(machine: Machine) {
    this.#machine = machine;
    this.#run = machine.run;
    this.#processes = machine.processes;
  }

  subscribe(): void {
    this.#processes.onStart.add((attempt) => this.#checkStart(attempt));
    this.#processes.onSignal.add((attempt, isKill) => this.#checkSignal(attempt, isKill));
    this.#processes.onProbe.add((attempt) => this.#checkProbes(attempt));
    // The kubelet acts on its cache, and not on the responses to its writes.
    this.#run.onSeen.add((_, { object, via }) => via !== 'response' && this.#checkDeadline(object));
    this.#run.onChange(pods, ({ before, after, object }, call) => {
      const { uid, deletionTimestamp } = object.metadata;
      if (isMirror(object)) return;
      this.#pods.set(uid, object);
      if (!equalJson((before ?? object).spec.containers, object.spec.containers)) this.#edited.add(uid);
      if (call !== undefined) this.#checkWrite(before!, object, call);
      if ((after === undefined || deletionTimestamp !== undefined) && !this.#deletedAtMillis.has(uid))
        this.#deletedAtMillis.set(uid, this.#run.world.now);
    });
  }

  #checkerOf(subject: string): (rule: string, holds: boolean, problem: string) => void {
    return (rule, holds, problem) => this.#run.check(rule, holds, () => `${subject} ${problem}`);
  }

  #mayEnd({ metadata: { uid, creationTimestamp }, spec, status }: Pod): boolean {
    const activeMillis = this.#run.api.wallMillis() - Date.parse(creationTimestamp!);
    const isOverdue = activeMillis / 1000 + 2 >= (spec.activeDeadlineSeconds ?? Infinity);
    return isOverdue || this.#machine.evictable.has(uid) || status?.reason !== undefined;
  }

  #restartsAll(uid: string): boolean {
    return this.#processes.of(uid).some(({ exitCode }) => exitCode === restartAllCode);
  }

  /** Generated probes have a failure threshold of 2, and only `main` changes its spec. */
  #mayReplace({ uid, name, probes, plan }: Attempt): boolean {
    if (this.#machine.hookHasFailed(plan.id)) return true;
    const isUnhealthy = probes.liveness.includes('--') || probes.startup.includes('--');
    return isUnhealthy || (name === 'main' && this.#edited.has(uid)) || this.#restartsAll(uid);
  }

  /** While a fault delays the report of an exit, network probes fail, and the kubelet restarts an unhealthy container. */
  #wasProbedAfterExit({ spec }: Pod, { name, powerCuts, endedAtMillis = Infinity }: Attempt): boolean {
    const { livenessProbe, startupProbe } = spec.containers.find((one) => one.name === name) ?? {};
    const probe = [livenessProbe, startupProbe].find((one) => one !== undefined && one.exec === undefined);
    if (probe === undefined || spec.restartPolicy !== 'OnFailure') return false;
    const failsAtMillis = endedAtMillis + probe.periodSeconds! * 1000;
    const delayedUntilMillis = Math.min(this.#run.world.now, this.#run.calls.faultyUntilMillis);
    return powerCuts === this.#machine.host.powerCuts && failsAtMillis <= delayedUntilMillis;
  }

  #checkStart({ uid, name, instance, startedAtMillis, powerCuts, plan }: Attempt): void {
    const check = this.#checkerOf(`container ${name} of ${uid} started`);
    const sharesAddress = this.#processes.running().some((one) => one.uid !== uid && one.plan.ip === plan.ip);
    check('runs-once', this.#processes.running(uid, name).length === 0, 'while it was running');
    check('unique-addresses', !sharesAddress, `with ${plan.ip}, which another pod has`);
    const pod = this.#pods.get(uid);
    if (pod === undefined) return;
    const seen = instance.seen
      .history(pods, keyOf(pod))
      .filter(({ object, via }) => object.metadata.uid === uid && via !== 'response');
    const end = seen.find(({ object, via }) => via === 'DELETED' || !isPodActive(object));
    const isLate =
      end !== undefined &&
      (end === seen[0] ||
        (startedAtMillis > end.atMillis + syncMillisMax && this.#machine.isCalmSince(end.atMillis)));
    check('ended-pods-stay-stopped', !isLate, 'after the kubelet saw its pod end');
    if (name !== 'init' && name !== 'debug' && pod.spec.initContainers?.[0]?.name === 'init')
      check(
        'init-order',
        this.#processes.of(uid, 'init').some(({ exitCode }) => exitCode === 0),
        'too early',
      );
    const earlier = this.#processes.of(uid, name);
    const last = earlier.at(-1);
    if (last === undefined || this.#mayReplace(last) || this.#mayEnd(pod)) return;
    if (this.#wasProbedAfterExit(pod, last)) return;
    // A power cut can lose a run that the API does not have. One that it has as running counts as failed.
    const reported = allContainerStatuses(seen[0]?.object.status)
      .filter((one) => one.name !== 'init')
      .find((one) => one.name === name);
    const reportedId = (reported?.state?.running ? reported : reported?.state?.terminated)?.containerID;
    const isKnown = last.powerCuts === powerCuts || reportedId?.endsWith(last.plan.id);
    const exitCode = last.powerCuts === powerCuts ? last.exitCode : reported?.state?.terminated?.exitCode;
    check('restart-policy', isKnown !== true || restarts(pod, name, exitCode), 'against its restart policy');
    const streak = earlier.filter((one) => one.instance === instance && !one.isSignalled);
    const { initialMillis, maxMillis, resetMillis } = timing.restartBackoff;
    if (streak.length < 2 || startedAtMillis - streak[0]!.startedAtMillis > resetMillis * 0.9) return;
    const backoffMillis = Math.min(maxMillis, initialMillis * 2 ** (streak.length - 2));
    check(
      'restart-backoff',
      startedAtMillis - last.endedAtMillis! > backoffMillis * 0.9,
      'during its backoff',
    );
  }

  #checkProbes({
    uid,
    name,
    probes: { startup, readiness, liveness },
    isSignalled = false,
    startedAtMillis,
  }: Attempt): void {
    if (!this.#machine.isCalmSince(startedAtMillis) || this.#deletedAtMillis.has(uid)) return;
    const check = this.#checkerOf(`container ${name} of ${uid}`);
    check('probes', isSignalled || !(startup + liveness).endsWith('-----'), 'is not restarted');
    check('probes', !readiness.endsWith('---') || !isPodReady(this.#pods.get(uid)!), 'is still ready');
  }

  #checkSignal(attempt: Attempt, isKill: boolean): void {
    const { uid, name } = attempt;
    const pod = this.#pods.get(uid);
    if (pod === undefined || this.#mayEnd(pod) || this.#mayReplace(attempt)) return;
    const check = this.#checkerOf(`container ${name} of ${uid} was ${isKill ? 'killed' : 'stopped'}`);
    const deletedAtMillis = this.#deletedAtMillis.get(uid);
    if (name === 'sidecar' && !isKill)
      check(
        'sidecars-stop-last',
        this.#processes.running(uid, 'main').length === 0,
        'before main had exited',
      );
    if (['sidecar', 'debug'].includes(name) && pod.spec.restartPolicy !== 'Always') return;
    check('justified-stops', deletedAtMillis !== undefined, 'without a cause');
    if (this.#run.api.find(pods, keyOf(pod))?.metadata.uid !== uid) return;
    const hook = pod.spec.containers.find((one) => one.name === name)?.lifecycle?.preStop;
    const hookSeconds = Number(hook?.exec?.command?.[1] ?? 0);
    const graceMillis =
      1000 * Math.min(pod.metadata.deletionGracePeriodSeconds!, isKill ? Infinity : hookSeconds);
    check('grace-period', this.#run.world.now - deletedAtMillis! >= graceMillis * 0.9, 'too early');
  }

  #checkDeadline({ kind, metadata: { uid, deletionGracePeriodSeconds: seconds } }: ApiObject): void {
    if (kind !== 'Pod' || seconds === undefined) return;
    const { now } = this.#run.world;
    this.#run.after(seconds * 1000 + syncMillisMax, () => {
      const cached = this.#run.instances.at(-1)!.seen.cached(pods);
      if (!this.#machine.isCalmSince(now - 60_000) || !cached.some((pod) => pod.metadata.uid === uid)) return;
      this.#checkerOf(uid)(
        'grace-period',
        this.#processes.running(uid).length === 0,
        'outlived its grace period',
      );
    });
  }

  #checkWrite(before: Pod, pod: Pod, call: Call): void {
    const { uid } = pod.metadata;
    const check = this.#checkerOf(`pod ${call.key} (${uid})`);
    const isStopped = this.#processes.running(uid).length === 0;
    if (call.verb === 'delete')
      return check(
        'deletes-stopped-pods',
        isStopped && this.#deletedAtMillis.has(uid),
        'was deleted too early',
      );
    for (const { name, containerID, ready } of pod.status?.containerStatuses ?? []) {
      const attempt = this.#processes.attempts.find(({ plan }) => containerID?.endsWith(plan.id));
      if (attempt === undefined) continue;
      const { readinessProbe, startupProbe } = pod.spec.containers.find((one) => one.name === name) ?? {};
      const { startup, readiness, liveness } = attempt.probes;
      const hasStarted = startupProbe === undefined || startup.includes('+');
      const hasResponded = readinessProbe?.tcpSocket
        ? attempt.isListening === true
        : readiness.includes('++');
      const hasPassed = hasStarted && (readinessProbe === undefined || hasResponded);
      check('own-status', attempt.uid === uid, `has the status of ${attempt.uid}`);
      check('probes', hasPassed || !ready, `reports ${name} as ready before its probes passed`);
      check('probes', hasStarted || readiness + liveness === '', 'was probed before it had started');
    }
    if (this.#machine.hadDelayedWrite(call.key)) return;
    const { phase, reason } = pod.status!;
    for (const { name, restartCount } of allContainerStatuses(before.status)) {
      const count = allContainerStatuses(pod.status).find((one) => one.name === name)?.restartCount ?? 0;
      check('restart-count', count >= restartCount, `has a lower restart count for ${name}`);
    }
    if (isPodTerminal(before)) return check('final-phase', phase === before.status!.phase, `became ${phase}`);
    if (!isPodTerminal(pod)) return;
    check('final-phase', isStopped, `became ${phase} while it was running`);
    if (this.#mayEnd(before) || this.#deletedAtMillis.has(uid)) return;
    const main = this.#processes.of(uid, 'main').at(-1);
    const isRejected = reason !== undefined && /^(OutOf|Unexpected)/.test(reason);
    if (isRejected)
      return check(
        'admits-once',
        !reason.startsWith('OutOf') || !before.status?.startTime,
        'was rejected late',
      );
    const isDue =
      phase === 'Failed'
        ? pod.spec.restartPolicy === 'Never'
        : main?.exitCode === 0 && !restarts(pod, 'main', 0);
    check('justified-ends', isDue && reason === undefined, `became ${phase} without a cause`);
    const mayForget = main?.powerCuts !== call.instance.host.powerCuts || this.#machine.hadDiskFault(main);
    // As upstream, the exit code decides whether a container restarts after a failed postStart hook.
    if (pod.spec.restartPolicy === 'OnFailure' && !mayForget && !this.#machine.hookHasFailed(main.plan.id))
      check('justified-ends', main.isSignalled !== true, 'ended although the kubelet was restarting it');
  }
}

export function restarts({ spec }: Pod, name: string, exitCode: number | undefined): boolean {
  if (name === 'sidecar') return true;
  if (name === 'debug') return false;
  if (exitCode !== 0) return spec.restartPolicy !== 'Never';
  return name !== 'init' && spec.restartPolicy === 'Always';
}
