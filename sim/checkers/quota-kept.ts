import type { JsonMap } from '../../src/api/formats/json.ts';
import {
  compareQuantities,
  formatQuantity,
  mustParseQuantity,
  type Quantity,
} from '../../src/api/formats/quantity.ts';
import { addQuantities, subtractQuantities } from '../../src/api/formats/quantity.ts';
import { evaluatorOf } from '../../src/api/quota/evaluators.ts';
import { builtinResources } from '../../src/api/meta/resources.ts';
import type { ResourceQuota } from '../../src/api/types/core.ts';
import type { ApiObject } from '../../src/api/types/meta.ts';
import type { Checker, FactType, Observation, Violation } from '../cluster/observations.ts';

const zero = mustParseQuantity('0');
const resources = new Map(builtinResources.map((resource) => [resource.kind, resource]));
/** Time after a quota's creation during which an API server may not have observed it yet. */
const propagationMillis = 5000;

interface Namespace {
  readonly used: Map<string, Quantity>;
  /** Each quota's limits and the time from which they are checked, by name. */
  readonly quotas: Map<string, { readonly hard: JsonMap; readonly fromMillis: number }>;
}

/**
 * Checks that no admitted object exceeds a ResourceQuota of its namespace, even with concurrent API servers.
 */
export class QuotaKept implements Checker {
  readonly name = 'quota-kept';
  readonly factTypes: readonly FactType[] = ['object-changed'];
  readonly #namespaces = new Map<string, Namespace>();
  readonly #usage = new Map<string, ReadonlyMap<string, Quantity>>();

  observe(observation: Observation): Violation | undefined {
    if (observation.type !== 'object-changed') return undefined;
    const { object, change, atMillis } = observation;
    const { namespace, name, uid } = object.metadata;
    const resource = resources.get(object.kind);
    if (namespace === undefined || resource === undefined) return undefined;
    const state = this.#namespaces.get(namespace) ?? { used: new Map(), quotas: new Map() };
    this.#namespaces.set(namespace, state);
    if (object.kind === 'ResourceQuota')
      recordQuota(state, object as ResourceQuota, change === 'DELETED', atMillis);
    const before = this.#usage.get(uid) ?? new Map<string, Quantity>();
    const usage =
      change === 'DELETED'
        ? new Map<string, Quantity>()
        : evaluatorOf(resource).usageOf(object as unknown as JsonMap);
    if (usage.size === 0) this.#usage.delete(uid);
    else this.#usage.set(uid, usage);
    for (const one of new Set([...before.keys(), ...usage.keys()])) {
      const delta = subtractQuantities(usage.get(one) ?? zero, before.get(one) ?? zero);
      if (delta.nanos === 0n) continue;
      const total = addQuantities(state.used.get(one) ?? zero, delta);
      state.used.set(one, total);
      if (delta.nanos < 0n) continue;
      for (const [quota, { hard, fromMillis }] of state.quotas) {
        const limit = hard[one];
        if (typeof limit !== 'string' || atMillis < fromMillis) continue;
        if (compareQuantities(total, mustParseQuantity(limit)) <= 0) continue;
        const message = `${object.kind} ${namespace}/${name} at revision ${observation.revision} raises ${one} to ${formatQuantity(total)}, but quota ${quota} allows ${limit}`;
        return { checker: this.name, atMillis, message };
      }
    }
    return undefined;
  }

  finish(): undefined {
    return undefined;
  }
}

function recordQuota(
  { quotas }: Namespace,
  { metadata, spec }: ResourceQuota & ApiObject,
  isGone: boolean,
  nowMillis: number,
): void {
  if (isGone) {
    quotas.delete(metadata.name);
    return;
  }
  const fromMillis = quotas.get(metadata.name)?.fromMillis ?? nowMillis + propagationMillis;
  quotas.set(metadata.name, { hard: (spec.hard ?? {}) as JsonMap, fromMillis });
}
