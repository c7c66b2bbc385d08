/** Operations on many adjacent keys. */

import type { Random } from '../../../src/platform/random.ts';
import type { KvOperation, KvStep } from '../../cluster/kv-history.ts';

/** Stays below the 128 operations that a transaction may have. */
const spanKeysMax = 100;

/** Picks adjacent keys. Short spans are more likely. */
export function pickSpan(sortedKeys: readonly string[], random: Random): readonly string[] {
  const length = 1 + random.integer(1 + random.integer(Math.min(sortedKeys.length, spanKeysMax)));
  const from = random.integer(sortedKeys.length - length + 1);
  return sortedKeys.slice(from, from + length);
}

export function readSpan(span: readonly string[], pastRevision: number, random: Random): KvOperation {
  return {
    type: 'range',
    ...boundsOf(span),
    ...(random.integer(2) === 0 && { limit: 1 + random.integer(span.length) }),
    ...(random.integer(6) === 0 && { countOnly: true }),
    ...(random.integer(3) === 0 && { revision: pastRevision }),
  };
}

/** Puts most of the keys, and reads or deletes the others. */
export function writeSpan(span: readonly string[], value: string, random: Random): KvOperation {
  const success = span.map((key, i): KvStep => {
    const type = (['get', 'delete'] as const)[random.integer(8)];
    return type === undefined ? { type: 'put', key, value: `${value}/${i}` } : { type, key };
  });
  return { type: 'txn', compare: [], success, failure: [] };
}

export function deleteSpan(span: readonly string[]): KvOperation {
  const success = span.map((key): KvStep => ({ type: 'delete', key }));
  return { type: 'txn', compare: [], success, failure: [], deletedRange: boundsOf(span) };
}

/** Keys end in digits, so `!` sorts before every longer key. */
function boundsOf(span: readonly string[]): { readonly key: string; readonly rangeEnd: string } {
  return { key: span[0]!, rangeEnd: `${span.at(-1)!}!` };
}
