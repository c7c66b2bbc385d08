import { mapOf } from '../../api/formats/json.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import { quantitiesOf } from '../../api/pods/totals.ts';
import type { Totals } from '../../api/pods/totals.ts';
import {
  addQuantities,
  compareQuantities,
  formatQuantity,
  mustParseQuantity,
  subtractQuantities,
} from '../../api/formats/quantity.ts';
import type { Quantity } from '../../api/formats/quantity.ts';
import { evaluatorOf, isInScopes } from '../../api/quota/evaluators.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import { ownWrites } from '../requests/write-options.ts';
import type { AdmissionContext, AdmissionPlugin } from './plugin.ts';
import type { AdmissionRequest } from './attributes.ts';
import { forbiddenRequest, specOf } from './requests.ts';
import { KeyedMutex } from './keyed-mutex.ts';
import { requireCoveringQuotas } from './limited-resources.ts';

const quotas = { group: '', version: 'v1', resource: 'resourcequotas' } as const;
const zero = mustParseQuantity('0');

/**
 * Enforces ResourceQuotas. An object's usage is added to each quota's status in the same transaction as the
 * write. Concurrent servers therefore cannot exceed a quota, and a failed write is not charged. The quota
 * controller releases usage when it recounts.
 */
export function resourceQuota({
  objects,
  registries,
  limitedResources = [],
}: AdmissionContext): AdmissionPlugin {
  // Serialize writes per namespace. Otherwise they would all update the same quota revision, and all but one
  // would conflict.
  const locks = new KeyedMutex();
  return {
    handles: (request) =>
      request.object !== undefined &&
      request.namespace !== undefined &&
      (objects.mayHave(quotas) || limitedResources.length > 0) &&
      evaluatorOf(request.resource).handles(request),
    async validate(request) {
      const { namespace = '', companions, dryRun } = request;
      const object = request.object as unknown as JsonMap;
      const isConcerned = (quota: ApiObject): boolean => isInScopes(specOf(quota), object, request.resource);
      const known = (await objects.list(quotas, namespace)).filter(isConcerned);
      requireCoveringQuotas(request, limitedResources, known);
      if (known.length === 0) return;
      companions?.onFinish(await locks.lock(namespace));
      const registry = registries.core('resourcequotas');
      for (const { metadata } of known) {
        const quota = await objects.getFromStore(quotas, namespace, metadata.name);
        // The quota was just deleted.
        if (quota === undefined) continue;
        const wasCounted = isInScopes(specOf(quota), mapOf(request.old), request.resource);
        const charged = withUsage(request, quota, addedUsage(request, wasCounted));
        if (charged === quota || dryRun) continue;
        const options = { ...ownWrites, scope: 'status', subresource: 'status' } as const;
        companions?.changes.push(await registry.changeTo(charged, quota, options));
      }
    },
  };
}

/** Returns the amounts by which the request increases usage. */
function addedUsage({ resource, object, old }: AdmissionRequest, wasCounted: boolean): Totals {
  const { usageOf } = evaluatorOf(resource);
  const before =
    old === undefined || !wasCounted ? new Map<string, Quantity>() : usageOf(old as unknown as JsonMap);
  const added = new Map<string, Quantity>();
  for (const [name, amount] of usageOf(object as unknown as JsonMap)) {
    const more = subtractQuantities(amount, before.get(name) ?? zero);
    if (more.nanos > 0n) added.set(name, more);
  }
  return added;
}

/**
 * Returns the quota with the usage added. Throws ApiError Forbidden if the quota is exceeded or its usage is
 * unknown.
 */
function withUsage(request: AdmissionRequest, quota: ApiObject, added: Totals): ApiObject {
  const { name } = quota.metadata;
  const evaluator = evaluatorOf(request.resource);
  const object = request.object as unknown as JsonMap;
  const hard = statusAmounts(quota, 'hard');
  const used = statusAmounts(quota, 'used');
  const usable = new Set(evaluator.usageOf(object).keys());
  const limited = new Set([...hard.keys()].filter((one) => usable.has(one) || isNeeded(request, one)));
  const problem = evaluator.problemOf?.(object, limited);
  if (problem !== undefined) throw forbiddenRequest(request, `failed quota: ${name}: ${problem}`);
  const unknown = [...limited].filter((one) => !used.has(one));
  if (unknown.length > 0 || (hard.size === 0 && isLimited(specOf(quota), usable))) {
    const names = unknown.length > 0 ? unknown : Object.keys(mapOf(specOf(quota)['hard']));
    throw forbiddenRequest(
      request,
      `status unknown for quota: ${name}, resources: ${names.toSorted().join(',')}`,
    );
  }
  const counted = [...added].filter(([one]) => hard.has(one));
  const next = new Map(used);
  for (const [one, amount] of counted) next.set(one, addQuantities(used.get(one) ?? zero, amount));
  const exceeded = counted
    .map(([one]) => one)
    .filter((one) => compareQuantities(next.get(one)!, hard.get(one)!) > 0)
    .toSorted();
  if (exceeded.length > 0) {
    const format = (amounts: Totals): string =>
      exceeded.map((one) => `${one}=${formatQuantity(amounts.get(one) ?? zero)}`).join(',');
    const message = `exceeded quota: ${name}, requested: ${format(added)}, used: ${format(used)}, limited: ${format(hard)}`;
    throw Object.assign(forbiddenRequest(request, message), { cause: { quota: name, exceeded } });
  }
  return counted.length === 0 ? quota : withUsed(quota, next);
}

/** If a quota limits CPU or memory, every container must specify it. */
function isNeeded({ resource }: AdmissionRequest, name: string): boolean {
  return resource.resource === 'pods' && /^(requests\.|limits\.)?(cpu|memory)$/.test(name);
}

/** Reports whether a quota that has no status yet limits any of these resources. */
function isLimited(spec: JsonMap, usable: ReadonlySet<string>): boolean {
  return Object.keys(mapOf(spec['hard'])).some((name) => usable.has(name));
}

function statusAmounts(quota: ApiObject, part: 'hard' | 'used'): Totals {
  return quantitiesOf(mapOf((quota as unknown as JsonMap)['status'])[part]);
}

function withUsed(quota: ApiObject, used: Totals): ApiObject {
  const status = mapOf((quota as unknown as JsonMap)['status']);
  const texts = Object.fromEntries([...used].map(([name, amount]) => [name, formatQuantity(amount)]));
  return { ...quota, status: { ...status, used: texts } } as ApiObject;
}
