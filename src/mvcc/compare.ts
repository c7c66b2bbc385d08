import { compareBytes } from '../base/bytes.ts';
import type { KeyHistory } from './key-index.ts';
import type { Compare, CompareResult } from './types.ts';

/** Whether `compare` holds for a key; undefined = it does not exist. The index knows all but values, so only those are read. */
export function holdsFor(
  compare: Compare,
  history: KeyHistory | undefined,
  valueOf: (history: KeyHistory) => Uint8Array,
): boolean {
  switch (compare.target) {
    case 'version':
      return holds(compare.result, (history?.version ?? 0) - compare.version);
    case 'create':
      return holds(compare.result, (history?.createRevision ?? 0) - compare.createRevision);
    case 'mod':
      return holds(compare.result, (history?.mainAt(history.length - 1) ?? 0) - compare.modRevision);
    case 'lease': {
      const lease: bigint = history?.lease ?? 0n;
      return holds(compare.result, lease < compare.lease ? -1 : lease > compare.lease ? 1 : 0);
    }
    case 'value':
      // A missing key has no value, not an empty one: not even 'not-equal' holds (etcd's applyCompare).
      return history !== undefined && holds(compare.result, compareBytes(valueOf(history), compare.value));
  }
}

function holds(result: CompareResult, order: number): boolean {
  switch (result) {
    case 'equal':
      return order === 0;
    case 'not-equal':
      return order !== 0;
    case 'greater':
      return order > 0;
    case 'less':
      return order < 0;
  }
}
