import type { JsonMap } from '../../../../src/api/formats/json.ts';
import { addQuantities, type Quantity } from '../../../../src/api/formats/quantity.ts';
import { builtinResources } from '../../../../src/api/meta/resources.ts';
import { evaluatorOf, isInScopes } from '../../../../src/api/quota/evaluators.ts';
import type { ResourceQuota } from '../../../../src/api/types/core.ts';
import type { ApiObject } from '../../../../src/api/types/meta.ts';
import { isKind } from '../../../cluster/cluster-state.ts';

const resources = new Map(builtinResources.map((resource) => [resource.kind, resource]));

/** Returns what the objects of built-in kinds, or of `custom`, count against a quota, by resource name. */
export function quotaUsage(
  quota: ResourceQuota,
  objects: Iterable<ApiObject>,
  custom?: Record<'group' | 'kind' | 'resource', string>,
): ReadonlyMap<string, Quantity> {
  const totals = new Map<string, Quantity>();
  for (const object of objects) {
    const resource = resources.get(object.kind) ?? custom;
    if (object.metadata.namespace !== quota.metadata.namespace || resource === undefined) continue;
    const json = object as unknown as JsonMap;
    if (!isKind(object, resource) || !isInScopes(quota.spec as JsonMap, json, resource)) continue;
    for (const [name, amount] of evaluatorOf(resource).usageOf(json)) {
      const before = totals.get(name);
      totals.set(name, before === undefined ? amount : addQuantities(before, amount));
    }
  }
  return totals;
}
