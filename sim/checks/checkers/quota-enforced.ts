import { equalJson } from '../../../src/api/formats/json.ts';
import { formatQuantity, mustParseQuantity } from '../../../src/api/formats/quantity.ts';
import type { ResourceQuota } from '../../../src/api/types/core.ts';
import { resourceQuotas } from '../../../src/client/resources.ts';
import { operationOf } from '../../cluster/api-request.ts';
import { isKind, objectLabel, type ClusterState } from '../../cluster/cluster-state.ts';
import type { Checker, FactType, Observation, Violation } from '../../cluster/observations.ts';
import { quotaUsage } from './cluster/quota-usage.ts';

/** How long the cluster must be free of faults before every API server has certainly observed a quota. */
const propagationMillis = 5000;

interface Tracked {
  quota: ResourceQuota;
  /** The time from which its limits are checked. */
  fromMillis: number;
  /** The revisions of the objects, by UID, that were admitted before that time without being charged to it. */
  readonly uncharged: Map<string, number>;
}

/**
 * Checks that no admitted object exceeds a ResourceQuota of its namespace, even with concurrent API servers.
 */
export class QuotaEnforced implements Checker {
  readonly name = 'quota-enforced';
  readonly factTypes: readonly FactType[] = ['object-changed', 'health-sampled'];
  exercised = false;
  /** By UID. */
  readonly #quotas = new Map<string, Tracked>();

  observe(observation: Observation, state: ClusterState): Violation | undefined {
    const { atMillis } = observation;
    if (observation.type === 'health-sampled' && observation.health.fault !== undefined) {
      for (const tracked of this.#quotas.values())
        if (atMillis < tracked.fromMillis) tracked.fromMillis = atMillis + propagationMillis;
    }
    if (observation.type !== 'object-changed') return undefined;
    if (isKind(observation.object, resourceQuotas)) this.#track(observation.object, observation);
    if (observation.change === 'DELETED') return undefined;
    for (const tracked of this.#quotas.values()) {
      const violation = this.#check(tracked, observation, state);
      if (violation !== undefined) return violation;
    }
    return undefined;
  }

  #track(
    quota: ResourceQuota,
    { change, revision, atMillis }: Observation & { type: 'object-changed' },
  ): void {
    const fromMillis = atMillis + propagationMillis;
    const tracked = this.#quotas.get(quota.metadata.uid) ?? {
      quota,
      fromMillis,
      uncharged: new Map<string, number>(),
    };
    if (!equalJson(limitsOf(tracked.quota), limitsOf(quota))) tracked.fromMillis = fromMillis;
    tracked.quota = quota;
    // An object and its charge are written in one transaction.
    for (const [uid, admittedAt] of tracked.uncharged)
      if (admittedAt === revision) tracked.uncharged.delete(uid);
    if (change === 'DELETED') this.#quotas.delete(quota.metadata.uid);
    else this.#quotas.set(quota.metadata.uid, tracked);
  }

  #check(
    { quota, fromMillis, uncharged }: Tracked,
    { object, previous, revision, request, atMillis }: Observation & { type: 'object-changed' },
    state: ClusterState,
  ): Violation | undefined {
    const before = quotaUsage(quota, previous === undefined ? [] : [previous]);
    for (const [name, { nanos }] of quotaUsage(quota, [object])) {
      const limit = limitsOf(quota)[name];
      if (limit === undefined || nanos <= (before.get(name)?.nanos ?? 0n)) continue;
      if (atMillis < fromMillis) {
        uncharged.set(object.metadata.uid, revision);
        return undefined;
      }
      this.exercised = true;
      const counted = [...state.all()].filter(({ metadata }) => !uncharged.has(metadata.uid));
      const total = quotaUsage(quota, counted).get(name);
      if (total === undefined || total.nanos <= mustParseQuantity(limit).nanos) continue;
      const label = objectLabel(object);
      return {
        checker: this.name,
        atMillis,
        message: `${label} at revision ${revision} raises ${name} to ${formatQuantity(total)}, but quota ${quota.metadata.name} allows ${limit}`,
        objects: [label, objectLabel(quota)],
        operations: request === undefined ? [] : [operationOf(request, label)],
      };
    }
    return undefined;
  }
}

/** Admission enforces the limits in the status, to which the quota controller copies them. */
function limitsOf({ spec, status }: ResourceQuota): Readonly<Record<string, string>> {
  return status?.hard ?? spec.hard ?? {};
}
