import { requestEntityTooLargeBecause } from '../../api/meta/errors.ts';

/** `{},` is three bytes in a body, and as a container 20 µs and 2 kB on its way to being refused. */
const listItemsMax = 50_000;

/** Of an object of a built-in kind, all lists together. One that is stored with more may keep them. @throws ApiError RequestEntityTooLarge */
export function checkListItems(object: object, current?: object): void {
  const count = itemsIn(object);
  if (count > listItemsMax && count > itemsIn(current))
    throw requestEntityTooLargeBecause(`the lists of one object may have ${listItemsMax} items`);
}

function itemsIn(value: unknown): number {
  if (typeof value !== 'object' || value === null) return 0;
  let count = 0;
  if (Array.isArray(value)) {
    for (const item of value) count += 1 + itemsIn(item);
    return count;
  }
  for (const key in value) {
    // Of who owns what there is much, and no list.
    if (key !== 'fieldsV1') count += itemsIn((value as Record<string, unknown>)[key]);
  }
  return count;
}
