import type { ClusterHealth } from '../../../cluster/cluster-health.ts';
import type { ClusterModel } from '../../../cluster/cluster-model.ts';
import type { ClusterState } from '../../../cluster/cluster-state.ts';
import type { Checker, FactType, Observation, Violation } from '../../../cluster/observations.ts';
import { secondsText } from '../../../engine/core/seconds-text.ts';
import { derivedDiscrepancies } from './convergence/derived-state.ts';
import { identityOf, rules, type Rule } from './convergence/discrepancies.ts';
import { Snapshot } from './convergence/snapshot.ts';
import { RetryBackoffs } from './retry-backoffs.ts';

/** How long a component may take to act. It covers the rechecks and fixed retry delays of up to 10 s. */
const reactionMillis = 13_000;
const intervalMillis = 2000;
/** An informer's delay before it reconnects. */
const informerMillis = { first: 800, most: 30_000 };
/** How long a client takes to notice that its server has vanished without closing the connection. */
const detectionMillis = 10_000;

/** The rules that `cluster-converges` does not wait for. */
const ownRules: readonly Rule[] = [{ find: derivedDiscrepancies }];

/**
 * Checks throughout a run that each discrepancy is removed promptly, unless a fault or a failed request explains
 * the wait. It reports a lost wake-up or a dropped retry before a periodic resync can repair it.
 */
export class NoStalls implements Checker {
  readonly name = 'no-stalls';
  readonly factTypes: readonly FactType[] = ['health-sampled', 'request-ended'];
  exercised = false;
  readonly #retries = new RetryBackoffs();
  /** Since when each discrepancy has existed. */
  #open = new Map<string, { readonly sinceMillis: number; readonly rule: Rule }>();
  #assessedAtMillis = -Infinity;
  #sampledAtMillis = 0;
  #outageMillis = 0;
  #recoveredAtMillis = 0;

  /** Reports whether a discrepancy from before `millis` is open that only this checker waits for. */
  awaits(millis: number): boolean {
    return [...this.#open.values()].some(
      ({ sinceMillis, rule }) => sinceMillis <= millis && ownRules.includes(rule),
    );
  }

  observe(observation: Observation, state: ClusterState): Violation | undefined {
    if (observation.type === 'request-ended') this.#retries.observe(observation);
    if (observation.type !== 'health-sampled') return undefined;
    const { health, model, atMillis: nowMillis } = observation;
    this.#trackRecovery(health, model, nowMillis);
    if (health.fault !== undefined) this.#open.clear();
    if (health.fault !== undefined || nowMillis < this.#assessedAtMillis + intervalMillis) return undefined;
    this.#assessedAtMillis = nowMillis;
    return this.#assess(new Snapshot({ state, health, model, nowMillis, startedAt: new Map() }), nowMillis);
  }

  finish(): undefined {
    return undefined;
  }

  #trackRecovery(health: ClusterHealth, { timing }: ClusterModel, nowMillis: number): void {
    if (health.hasOutage) {
      this.#outageMillis += nowMillis - this.#sampledAtMillis;
      const backoffMillis = Math.min(informerMillis.most, informerMillis.first + 2 * this.#outageMillis);
      this.#recoveredAtMillis =
        nowMillis + Math.max(backoffMillis, detectionMillis) + timing.leaderElection.leaseDurationMillis;
    }
    this.#sampledAtMillis = nowMillis;
  }

  #assess(snapshot: Snapshot, nowMillis: number): Violation | undefined {
    const { disturbedAtMillis = 0, informersLagUntilMillis } = snapshot.health;
    const calmAtMillis = Math.max(disturbedAtMillis, informersLagUntilMillis, this.#recoveredAtMillis);
    const earlier = this.#open;
    this.#open = new Map();
    // While every wait is excused, it does not matter since when a discrepancy has existed.
    for (const rule of calmAtMillis < nowMillis ? [...rules, ...ownRules] : ownRules) {
      const retryAtMillis = this.#retries.dueMillis(
        rule.needsNoController ? 'kubelets and scheduler' : 'all',
      );
      for (const discrepancy of rule.find(snapshot)) {
        const { label, problem, extraMillis = 0, excusedUntilMillis = 0, isProgress } = discrepancy;
        if (isProgress === true) continue;
        this.exercised = true;
        const key = identityOf(discrepancy);
        const sinceMillis = earlier.get(key)?.sinceMillis ?? nowMillis;
        this.#open.set(key, { sinceMillis, rule });
        const waitedMillis =
          nowMillis - Math.max(sinceMillis, calmAtMillis, retryAtMillis, excusedUntilMillis);
        if (waitedMillis <= reactionMillis + extraMillis + (rule.waitMillis?.(snapshot.model.timing) ?? 0))
          continue;
        const message = `${label} ${problem}; no fault or failed request explains the last ${secondsText(waitedMillis, 0)} of this wait`;
        return { checker: this.name, atMillis: nowMillis, message, objects: [label] };
      }
    }
    return undefined;
  }
}
