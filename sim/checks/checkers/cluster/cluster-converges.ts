import { equalJson } from '../../../../src/api/formats/json.ts';
import { isNodeReady } from '../../../../src/api/nodes/node-state.ts';
import type { Node } from '../../../../src/api/types/node.ts';
import { leases, nodes } from '../../../../src/client/resources.ts';
import { operationOf } from '../../../cluster/api-request.ts';
import type { ClusterHealth } from '../../../cluster/cluster-health.ts';
import { takeoverMillis, type ClusterModel } from '../../../cluster/cluster-model.ts';
import { isKind, objectLabel, type ClusterState } from '../../../cluster/cluster-state.ts';
import type {
  Checker,
  FactType,
  InvolvedOperation,
  Observation,
  Violation,
} from '../../../cluster/observations.ts';
import { secondsText } from '../../../engine/core/seconds-text.ts';
import { identityOf } from '../../rules/goal.ts';
import { discrepanciesOf } from '../../rules/registry.ts';
import { isFromUser } from '../control-plane-users.ts';
import { restlessNamespaces } from './convergence/restless.ts';
import { Snapshot, waitMillisMax, type Discrepancy } from './convergence/snapshot.ts';
import { RetryBackoffs, retryMillisMax } from './retry-backoffs.ts';

/** How long nothing may change for the cluster to count as converged. */
const quietMillis = 3000;
/** In a restless namespace, a discrepancy that is younger than this does not prevent convergence. */
const transientMillis = 1000;
/** Covers periodic work, such as discovery, and an informer's longest backoff. */
const periodMillis = 30_000;
/** Long waits extend the settle phase by at most this much. */
const extensionMillisMax = 900_000;
/** How often a converged cluster may change again. Controllers also write what no discrepancy describes. */
const relapsesMax = 20;
/** The changes that convergence can explain: a base amount, plus an amount for each object. */
const changesMax = { base: 100, perObject: 2, perPod: 30 };
/** The number of discrepancies and of recent changes that a violation lists. */
const shownMax = 5;

interface Change {
  readonly label: string;
  readonly namespace: string | undefined;
  readonly operation: InvolvedOperation;
}

/**
 * Checks that, once faults have ended, the cluster reaches the state that its objects specify and then stops
 * changing. It is active during the settle phase (sim/scenario/settle-phase.ts), and is not exercised if a fault is
 * still active then. convergence/ defines what a converged cluster looks like.
 */
export class ClusterConverges implements Checker {
  readonly name = 'cluster-converges';
  readonly factTypes: readonly FactType[] = [
    'object-changed',
    'container-changed',
    'health-sampled',
    'settle-started',
    'request-ended',
  ];
  exercised = false;
  /** Whether the run can end. */
  isDecided = false;
  /** Explains why the phase ended without a result although no fault was active. */
  notice: string | undefined;
  #phase: { readonly model: ClusterModel; readonly startMillis: number } | undefined;
  /** The start times of the running containers, by node and PID. */
  readonly #startedAt = new Map<string, number>();
  /** Since when each discrepancy has existed. */
  #open = new Map<string, number>();
  /** The changes since the last sample, during the phase. */
  #changes: Change[] = [];
  /** The latest changes that no restless workload explains, and their number. */
  #recent: readonly Change[] = [];
  #changeCount = 0;
  /** By namespace, when a user last wrote during the phase. */
  readonly #userWrites = new Map<string | undefined, number>();
  readonly #retries = new RetryBackoffs();
  #relapses = 0;
  /** Whether the last sample had no discrepancy, and nothing in progress. */
  #wasConverged = false;
  /** The last time at which something changed or was not converged. */
  #busyAtMillis = 0;
  /** The last time at which a discrepancy had lasted for more than `periodMillis` without faults. */
  #waitedAtMillis = 0;

  observe(observation: Observation, state: ClusterState): Violation | undefined {
    const { atMillis } = observation;
    switch (observation.type) {
      case 'settle-started':
        this.#phase = { model: observation.model, startMillis: atMillis };
        return undefined;
      case 'object-changed': {
        const { object, change, request } = observation;
        if (isHeartbeat(observation)) return undefined;
        // The cloud's storage driver only follows the controllers, so its writes explain none of theirs.
        if (this.#phase !== undefined && request && isFromUser(request) && request.host !== 'cloud')
          this.#userWrites.set(object.metadata.namespace, atMillis);
        const label = objectLabel(object);
        const operation =
          request === undefined
            ? { description: `${change.toLowerCase()} ${label}` }
            : operationOf(request, label);
        this.#changed({ label, namespace: object.metadata.namespace, operation: { ...operation, atMillis } });
        return undefined;
      }
      case 'container-changed': {
        const { node, pid, namespace, pod, container } = observation.process;
        if (observation.change === 'readiness') return undefined;
        if (observation.change === 'started') this.#startedAt.set(`${node}/${pid}`, atMillis);
        else this.#startedAt.delete(`${node}/${pid}`);
        const label = `Pod ${namespace}/${pod}`;
        const description = `container ${container} of ${label} ${observation.change}`;
        this.#changed({ label, namespace, operation: { atMillis, actor: node, description } });
        return undefined;
      }
      case 'request-ended':
        this.#retries.observe(observation);
        return undefined;
      case 'health-sampled':
        return this.isDecided ? undefined : this.#assess(observation.health, atMillis, state);
      default:
        return undefined;
    }
  }

  #changed(change: Change): void {
    if (this.#phase === undefined) this.#busyAtMillis = change.operation.atMillis;
    else this.#changes.push(change);
  }

  #assess(health: ClusterHealth, nowMillis: number, state: ClusterState): Violation | undefined {
    if (this.#phase === undefined) return undefined;
    if (health.fault !== undefined) return this.#decide(false);
    const { model, startMillis } = this.#phase;
    const snapshot = new Snapshot({ state, health, model, nowMillis, startedAt: this.#startedAt });
    const restless = restlessNamespaces(snapshot);
    this.#countChanges(restless);
    const disturbedAtMillis = health.disturbedAtMillis ?? 0;
    const overdue: Discrepancy[] = [];
    const open = new Map<string, number>();
    const discrepancies = discrepanciesOf(snapshot);
    this.#wasConverged = discrepancies.length === 0;
    for (const discrepancy of discrepancies) {
      const { namespace, extraMillis = 0, excusedUntilMillis = 0, isProgress } = discrepancy;
      if (isProgress === true && nowMillis > startMillis + waitMillisMax) continue;
      const key = identityOf(discrepancy);
      const sinceMillis = this.#open.get(key) ?? nowMillis;
      open.set(key, sinceMillis);
      if (!restless.has(namespace) || nowMillis - sinceMillis >= transientMillis)
        this.#busyAtMillis = nowMillis;
      if (isProgress === true) continue;
      const calmSinceMillis = Math.max(sinceMillis, disturbedAtMillis, this.#userWriteMillis(namespace));
      if (nowMillis - calmSinceMillis > periodMillis) this.#waitedAtMillis = nowMillis;
      // A backoff is at most the time for which attempts can have failed, unless events have caused more attempts.
      const backoffMillis = Math.max(calmSinceMillis, this.#retries.dueMillis('all') - calmSinceMillis);
      const timeoutMillis = timeoutOf(model, backoffMillis) + extraMillis + (discrepancy.withinMillis ?? 0);
      if (nowMillis > Math.max(calmSinceMillis, excusedUntilMillis) + timeoutMillis)
        overdue.push(discrepancy);
    }
    this.#open = open;
    if (overdue.length > 0)
      return this.#stuck(overdue, nowMillis - Math.max(startMillis, disturbedAtMillis), nowMillis);
    if (this.#relapses > relapsesMax)
      return this.#unsteady(`it changed ${this.#relapses} times after it had converged`, nowMillis);
    const quietSinceMillis = Math.max(this.#busyAtMillis, disturbedAtMillis, open.size > 0 ? startMillis : 0);
    if (nowMillis - quietSinceMillis >= quietMillis) return this.#decide(true);
    return this.#checkLimit(snapshot, startMillis, nowMillis);
  }

  /** Ends a phase in which the cluster neither becomes quiet nor has an overdue discrepancy. */
  #checkLimit(snapshot: Snapshot, startMillis: number, nowMillis: number): Violation | undefined {
    const { state, model, health } = snapshot;
    const disturbedAtMillis = health.disturbedAtMillis ?? 0;
    // The work that a long wait has held up gets the full time again.
    const resumedAtMillis = Math.min(
      Math.max(startMillis, this.#waitedAtMillis),
      startMillis + extensionMillisMax,
    );
    const limitMillis = resumedAtMillis + 2 * timeoutOf(model, Infinity);
    // Each discrepancy that is old enough to become overdue is awaited, unless faults or a user's writes keep coming.
    const isAwaited =
      Math.max(disturbedAtMillis, this.#userWriteMillis(undefined)) < limitMillis &&
      [...this.#open.values()].some((since) => since < limitMillis - periodMillis);
    if (nowMillis < limitMillis || isAwaited) return undefined;
    const explained =
      changesMax.base +
      changesMax.perObject * [...state.all()].length +
      changesMax.perPod * snapshot.pods.length;
    const elapsed = secondsText(nowMillis - startMillis, 0);
    if (disturbedAtMillis <= startMillis && this.#changeCount > explained)
      return this.#unsteady(`it made ${this.#changeCount} changes in ${elapsed} without faults`, nowMillis);
    const cause = disturbedAtMillis > startMillis ? 'faults continued' : 'the cluster kept changing';
    this.notice = `${this.name} has no result after ${elapsed}, because ${cause}`;
    return this.#decide(false);
  }

  /** Returns the time of the last write by a user that can have caused a change in a namespace. */
  #userWriteMillis(namespace: string | undefined): number {
    const isShared = namespace === undefined || namespace === 'kube-system';
    const writes = [...this.#userWrites].filter(
      ([one]) => one === namespace || one === undefined || isShared,
    );
    return Math.max(...writes.map(([, atMillis]) => atMillis));
  }

  #countChanges(restless: ReadonlySet<string | undefined>): void {
    const unexplained = this.#changes.filter(
      ({ namespace, operation }) =>
        !restless.has(namespace) && operation.atMillis > this.#userWriteMillis(namespace) + periodMillis,
    );
    this.#changes = [];
    if (unexplained.length === 0) return;
    if (this.#wasConverged) this.#relapses++;
    this.#changeCount += unexplained.length;
    this.#recent = [...this.#recent, ...unexplained].slice(-shownMax);
    this.#busyAtMillis = unexplained.at(-1)!.operation.atMillis;
  }

  #decide(hasConverged: boolean): undefined {
    this.isDecided = true;
    this.exercised = hasConverged;
    return undefined;
  }

  #stuck(overdue: readonly Discrepancy[], afterMillis: number, atMillis: number): Violation {
    const shown = overdue.slice(0, shownMax);
    const problems = shown.map(({ label, problem }) => `${label} ${problem}`);
    if (overdue.length > shown.length) problems.push(`and ${overdue.length - shown.length} more`);
    const message = `the cluster has not converged after ${secondsText(afterMillis, 0)} without faults: ${problems.join('; ')}`;
    return this.#violation(message, shown, atMillis);
  }

  #unsteady(how: string, atMillis: number): Violation {
    const message = `the cluster does not stay converged: ${how}, most recently ${this.#recent.at(-1)?.label}`;
    return this.#violation(message, this.#recent, atMillis);
  }

  #violation(message: string, involved: readonly { label: string }[], atMillis: number): Violation {
    const objects = [...new Set(involved.map(({ label }) => label))];
    const operations = this.#recent
      .filter(({ label }) => objects.includes(label))
      .map(({ operation }) => operation);
    return { checker: this.name, atMillis, message, objects, operations };
  }
}

/** Returns how long a discrepancy may last without faults, if a retry can be pending for `backoffMillis`. */
function timeoutOf({ timing }: ClusterModel, backoffMillis: number): number {
  const { nodeStartupGraceMillis, missingNodeQuarantineMillis } = timing.controllers;
  const failoverMillis = takeoverMillis(timing) + nodeStartupGraceMillis + missingNodeQuarantineMillis;
  return Math.min(backoffMillis, retryMillisMax) + periodMillis + failoverMillis;
}

export function isHeartbeat({ object, previous }: Observation & { type: 'object-changed' }): boolean {
  if (!isKind(object, nodes) || previous === undefined) return isKind(object, leases);
  return (
    equalJson(object.spec, (previous as Node).spec) && isNodeReady(object) === isNodeReady(previous as Node)
  );
}
