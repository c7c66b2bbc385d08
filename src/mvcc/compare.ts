import { compareBytes } from '../base/bytes.ts';
import type { KeyHistory } from './key-index.ts';
import type { Compare, CompareResult } from './types.ts';

/**
 * Evaluates `compare` for one key. `history` is undefined if the key does not exist. Only a value comparison
 * reads the backend, because the index has the other fields.
 */
export function evaluateCompare(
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
      // Every value comparison fails for a missing key, even 'not-equal' (etcd's applyCompare).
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
