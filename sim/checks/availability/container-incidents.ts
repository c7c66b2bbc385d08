import { allContainers } from '../../../src/api/pods/all-containers.ts';
import type { Container } from '../../../src/api/types/pod.ts';
import type { ClusterState, ContainerProcess } from '../../cluster/cluster-state.ts';
import { commandOutcome } from '../../cluster/containers/command-outcome.ts';
import type { Observation } from '../../cluster/observations.ts';
import { workloadOf } from '../../cluster/pod-owner.ts';
import { blame, causeKey, type Cause, type Diagnosis } from '../../cluster/service-report.ts';
import { secondsText } from '../../engine/core/seconds-text.ts';
import type { Evidence } from './evidence.ts';
import type { PodRecord } from './pod-history.ts';
import { fitsOnNode, memoryLimitRemedy } from './resource-remedies.ts';

/** A node's fault explains what happens to its containers for this long afterwards. */
const faultEffectMillis = 30_000;
/** The kubelet counts a grace period in whole seconds. */
const graceToleranceMillis = 1000;

/** Collects the containers that the kubelet or the kernel killed, whether or not a request failed. */
export class ContainerIncidents {
  readonly #evidence: Evidence;
  readonly #found = new Map<string, Cause>();

  constructor(evidence: Evidence) {
    this.#evidence = evidence;
  }

  observe(observation: Observation): void {
    if (observation.type !== 'container-changed' || observation.change !== 'ended') return;
    const { process: ended, atMillis } = observation;
    const { history, faults, state } = this.#evidence;
    const record = history.of(ended.podUid);
    if (record === undefined || faults.since(ended.node, atMillis - faultEffectMillis) !== undefined) return;
    const diagnosis =
      record.deletedMillis === undefined
        ? killDiagnosis(record, state)
        : cutShort(record, ended, atMillis - record.deletedMillis, state);
    if (diagnosis === undefined) return;
    // A probe that a behaviour fails does what it is meant to do.
    const isCertain = diagnosis.reason !== 'liveness-probe' && diagnosis.details?.['assumed'] !== true;
    this.#found.set(causeKey(diagnosis), { ...diagnosis, severity: isCertain ? 'error' : 'warning' });
  }

  causes(): readonly Cause[] {
    return [...this.#found.values()];
  }
}

/** Explains the last exit in a pod, if a probe, a lack of memory or a counter caused it. */
export function killDiagnosis({ pod, lastExit }: PodRecord, state: ClusterState): Diagnosis | undefined {
  if (lastExit?.kill === undefined)
    return lastExit?.shortage && blame(workloadOf(pod, state), lastExit.shortage);
  const { kill, container } = lastExit;
  const workload = workloadOf(pod, state);
  const subject = `container ${container} of ${workload.metadata.name}`;
  if (kill.type === 'memory') {
    if (kill.isOfPod === true)
      return blame(workload, {
        reason: 'overload',
        cause: `${subject} was OOMKilled, because its pod used ${Math.ceil(kill.bytes / 1024 ** 2)}Mi, more than the pod's memory limit`,
        remedy: "raise the memory limit in the pod's `resources`",
      });
    if (kill.node !== undefined)
      return blame(workload, {
        reason: 'overload',
        cause: `${subject} was OOMKilled with ${Math.ceil(kill.bytes / 1024 ** 2)}Mi, because ${kill.node} ran out of memory`,
        remedy: fitsOnNode(kill.bytes, state)
          ? 'set memory requests and limits that cover what the pods on the node use'
          : memoryLimitRemedy(kill.bytes, state),
      });
    return blame(workload, {
      reason: 'memory-limit',
      cause: `${subject} was OOMKilled, because it used ${Math.ceil(kill.bytes / 1024 ** 2)}Mi, more than its memory limit`,
      remedy: memoryLimitRemedy(kill.bytes, state),
      details: { container, bytes: kill.bytes },
    });
  }
  const { probe } = kill;
  const killed = `the ${probe} probe killed ${subject}`;
  switch (kill.type) {
    case 'starting':
      return blame(workload, {
        reason: 'probe-kills-start',
        cause: `${killed} before it had started, which takes ${secondsText(kill.startMillis, 1)}`,
        remedy:
          probe === 'startup'
            ? "raise the startupProbe's failureThreshold"
            : 'add a startupProbe that allows for the start',
        details: { container, probe, startMillis: kill.startMillis },
      });
    case 'dependency':
      // A container that has not started yet loses nothing by a restart.
      if (probe === 'startup') return undefined;
      return blame(workload, {
        reason: 'restart-cascade',
        cause: `${killed} while ${kill.service} was down, because it sends the same request as the readiness probe`,
        remedy: 'give the livenessProbe a URL that does not check dependencies',
        details: { container, service: kill.service, assumed: kill.isAssumed },
      });
    case 'overload':
      return blame(workload, {
        reason: 'overload',
        cause: `${killed}, whose queue it shares with requests, while ${kill.clause}`,
        remedy: `give the ${probe}Probe a longer timeout or a tcpSocket, or ${kill.remedy}`,
      });
    case 'behaviour':
      return blame(workload, { reason: 'liveness-probe', cause: killed, details: { container, probe } });
  }
}

/** Explains a container that was still shutting down when the grace period of its deleted pod ended. */
function cutShort(
  { pod }: PodRecord,
  ended: ContainerProcess,
  elapsedMillis: number,
  state: ClusterState,
): Diagnosis | undefined {
  const { container, stopMillis = 0 } = ended;
  const graceMillis = 1000 * (pod.spec.terminationGracePeriodSeconds ?? 30);
  const hookMillis = preStopMillisOf(allContainers(pod.spec).find(({ name }) => name === container));
  const neededMillis = hookMillis + stopMillis;
  const fits = stopMillis > 0 ? neededMillis <= graceMillis : hookMillis === 0 || hookMillis < graceMillis;
  if (fits || neededMillis === Infinity || elapsedMillis < graceMillis - graceToleranceMillis)
    return undefined;
  const workload = workloadOf(pod, state);
  return blame(workload, {
    reason: 'grace-period',
    cause: `the grace period of ${secondsText(graceMillis, 1)} ended before container ${container} of ${workload.metadata.name} had shut down, which takes ${secondsText(neededMillis, 1)}${hookMillis > 0 ? ' with its preStop hook' : ''}`,
    remedy: 'raise terminationGracePeriodSeconds',
    details: { container, neededMillis },
  });
}

/** Returns how long a container's preStop hook sleeps. */
export function preStopMillisOf(container: Container | undefined): number {
  const { sleep, exec } = container?.lifecycle?.preStop ?? {};
  if (sleep !== undefined) return 1000 * sleep.seconds;
  const environment = Object.fromEntries((container?.env ?? []).map(({ name, value = '' }) => [name, value]));
  return commandOutcome(exec?.command ?? [], environment).millis;
}
