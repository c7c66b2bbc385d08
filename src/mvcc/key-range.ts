import type { Key, KeyRange } from './types.ts';

/** Greater than every key, because keys are byte strings and no code unit exceeds 0xff. */
export const unboundedEnd = '\uffff';

/**
 * Returns the exclusive end of `range`. For a single key `k` it is `k + '\0'`, the next key in byte order.
 */
export function endOf(range: KeyRange): Key {
  if (range.rangeEnd === undefined || range.rangeEnd === '') return `${range.key}\0`;
  return range.rangeEnd === '\0' ? unboundedEnd : range.rangeEnd;
}

/** Reports whether `range` is a single key. This is the common case, and needs no scan. */
export function isSingleKey(range: KeyRange): boolean {
  return range.rangeEnd === undefined || range.rangeEnd === '';
}
