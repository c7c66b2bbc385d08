import type { ClusterHealth } from '../../../cluster/cluster-health.ts';
import { takeoverMillis, type ClusterModel } from '../../../cluster/cluster-model.ts';
import type { ClusterState } from '../../../cluster/cluster-state.ts';
import type { Checker, FactType, Observation, Violation } from '../../../cluster/observations.ts';
import { Deadlines } from '../../rules/deadlines.ts';
import { duesOf, findOverdue, overdueText, type DueGoal } from '../../rules/goal.ts';
import { goals } from '../../rules/registry.ts';
import { Snapshot } from './convergence/snapshot.ts';
import { RetryBackoffs } from './retry-backoffs.ts';

const intervalMillis = 2000;
/** An informer's delay before it reconnects. */
const informerMillis = { first: 800, most: 30_000 };
/** How long a client takes to notice that its server has vanished without closing the connection. */
const detectionMillis = 10_000;

/**
 * Checks throughout a run that each discrepancy is removed promptly, unless a fault or a failed request explains
 * the wait. It reports a lost wake-up or a dropped retry before a periodic resync can repair it.
 */
export class NoStalls implements Checker {
  readonly name = 'no-stalls';
  readonly factTypes: readonly FactType[] = ['health-sampled', 'request-ended'];
  exercised = false;
  readonly #retries = new RetryBackoffs();
  readonly #deadlines = new Deadlines<DueGoal>();
  #assessedAtMillis = -Infinity;
  #sampledAtMillis = 0;
  #outageMillis = 0;
  #recoveredAtMillis = 0;

  /** Reports whether a discrepancy from before `millis` is open that only this checker waits for. */
  awaits(millis: number): boolean {
    return [...this.#deadlines.open.values()].some(
      ({ sinceMillis, due }) => sinceMillis <= millis && !due.goal.isPublic && !due.discrepancy.isProgress,
    );
  }

  observe(observation: Observation, state: ClusterState): Violation | undefined {
    if (observation.type === 'request-ended') this.#retries.observe(observation);
    if (observation.type !== 'health-sampled') return undefined;
    const { health, model, atMillis: nowMillis } = observation;
    this.#trackRecovery(health, model, nowMillis);
    if (nowMillis < this.#assessedAtMillis + intervalMillis) return undefined;
    this.#assessedAtMillis = nowMillis;
    return this.#assess(new Snapshot({ state, health, model, nowMillis }), nowMillis);
  }

  #trackRecovery(health: ClusterHealth, { timing }: ClusterModel, nowMillis: number): void {
    if (health.hasOutage) {
      this.#outageMillis += nowMillis - this.#sampledAtMillis;
      const backoffMillis = Math.min(informerMillis.most, informerMillis.first + 2 * this.#outageMillis);
      this.#recoveredAtMillis = nowMillis + Math.max(backoffMillis, detectionMillis) + takeoverMillis(timing);
    }
    this.#sampledAtMillis = nowMillis;
  }

  #assess(snapshot: Snapshot, nowMillis: number): Violation | undefined {
    const { disturbedAtMillis = 0, informersLagUntilMillis } = snapshot.health;
    const calmAtMillis = Math.max(disturbedAtMillis, informersLagUntilMillis, this.#recoveredAtMillis);
    const dues = goals.flatMap((goal) => {
      const needsController = !goal.of.includes('kubelet') || goal.of.length > 1;
      const retryAtMillis = this.#retries.dueMillis(needsController ? 'all' : 'kubelets and scheduler');
      return duesOf(goal, snapshot, Math.max(calmAtMillis, retryAtMillis));
    });
    this.exercised ||= dues.length > 0;
    const late = findOverdue(this.#deadlines, dues, snapshot);
    if (late === undefined) return undefined;
    const [objects, requirement] = [[late.discrepancy.label], late.goal.requires];
    return { checker: this.name, atMillis: nowMillis, message: overdueText(late), objects, requirement };
  }
}
