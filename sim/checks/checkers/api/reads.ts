/** The model of gets and lists. Each function returns what is wrong with a successful response, if anything. */

import type { ApiList, ApiObject } from '../../../../src/api/types/meta.ts';
import { oldestRevisionOf, selectionOf, type Call } from './call.ts';
import { keyOf, revisionOf } from './collection.ts';

export function checkObject(
  call: Call,
  served: ApiObject,
  oldest = oldestRevisionOf(call),
): string | undefined {
  const { collection, apiVersion, info } = call;
  const key = keyOf(info.name === undefined ? served.metadata : info);
  const stored = collection.statesSince(key, oldest).find(({ revision }) => revision === revisionOf(served));
  return stored?.object === undefined
    ? `returned ${key}@${revisionOf(served)}, which was not current at revision ${oldest} or later`
    : collection.compare(served, stored.object, apiVersion);
}

export function checkList(call: Call, list: ApiList<ApiObject>): string | undefined {
  const { collection, info, apiVersion } = call;
  const { query } = info;
  const selects = selectionOf(info);
  const token = query.get('continue');
  const start = collection.pages.get(`${info.namespace} ${token}`);
  // The token in an Expired error continues at any revision.
  if (selects === undefined || (token && start === undefined)) return undefined;
  const revision = revisionOf(list);
  const limit = Number(query.get('limit'));
  const requested = start?.revision ?? oldestRevisionOf(call);
  const match = query.get('resourceVersionMatch');
  const isExact =
    start !== undefined ||
    match === 'Exact' ||
    (!match && limit > 0 && Number(query.get('resourceVersion')) > 0);
  if (isExact ? revision !== requested : revision < requested)
    return `listed revision ${revision} instead of ${requested}${isExact ? '' : ' or later'}`;

  const items = (list.items as readonly ApiObject[] | null) ?? [];
  if (limit > 0 && items.length > limit && query.get('resourceVersion') !== '0')
    return `listed ${items.length} objects, which exceeds the limit`;
  const rest = collection
    .snapshot(revision)
    .filter(({ key, object }) => key > (start?.key ?? '') && selects(object));
  const { continue: next, remainingItemCount } = list.metadata;
  const count = next ? items.length : Math.max(items.length, rest.length);
  for (let i = 0; i < count; i++) {
    const [item, stored] = [items[i], rest[i]];
    const actual = item === undefined ? 'nothing' : `${keyOf(item.metadata)}@${revisionOf(item)}`;
    const expected = stored === undefined ? 'nothing' : `${stored.key}@${stored.revision}`;
    if (actual !== expected) return `listed ${actual} where revision ${revision} has ${expected}`;
    const difference = collection.compare(item!, stored!.object!, apiVersion);
    if (difference !== undefined) return difference;
  }
  if (next)
    collection.pages.set(`${info.namespace} ${next}`, {
      revision,
      key: rest[count - 1]?.key ?? start?.key ?? '',
    });
  return remainingItemCount === undefined || remainingItemCount === rest.length - count
    ? undefined
    : `reported ${remainingItemCount} remaining objects instead of ${rest.length - count}`;
}
