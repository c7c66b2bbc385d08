import { requestEntityTooLargeBecause } from '../../api/meta/errors.ts';

/**
 * Limits the cost of invalid input: `{},` is three bytes in a body, but validating it as a container takes 20
 * µs and 2 kB.
 */
const listItemsMax = 50_000;

/**
 * Limits the total number of list items in an object of a built-in kind. A stored object that exceeds the
 * limit may keep its size. Throws ApiError RequestEntityTooLarge.
 */
export function checkListItems(object: object, current?: object): void {
  const count = itemsIn(object);
  if (count > listItemsMax && count > itemsIn(current))
    throw requestEntityTooLargeBecause(`an object may have at most ${listItemsMax} list items in total`);
}

function itemsIn(value: unknown): number {
  if (typeof value !== 'object' || value === null) return 0;
  let count = 0;
  if (Array.isArray(value)) {
    for (const item of value) count += 1 + itemsIn(item);
    return count;
  }
  for (const key in value) {
    // Skip managed fields, which are large and contain no lists.
    if (key !== 'fieldsV1') count += itemsIn((value as Record<string, unknown>)[key]);
  }
  return count;
}
