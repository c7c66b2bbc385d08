/** Checks the history of a register with the linearizability search of the store's checker. */

import type { KvCall } from '../../cluster/kv-history.ts';
import { modelOf } from '../checkers/kv-search.ts';
import { findLinearization } from '../checkers/wgl.ts';
import { isWrite, type DataOperation } from './data-history.ts';

export type RegisterVerdict =
  | { readonly type: 'linearizable' | 'undecided' }
  | {
      readonly type: 'not-linearizable';
      /** The read that no order explains. */
      readonly read: DataOperation;
      /** The write of the value that it returned. */
      readonly source: DataOperation | undefined;
      /** The last operation that had shown another value before the read began. */
      readonly newer: DataOperation | undefined;
    };

const key = 'register';
const stepsMaxDefault = 3_000_000;

/** `history` starts with an empty register. It may have failed commands. */
export function checkRegister(
  history: readonly DataOperation[],
  stepsMax = stepsMaxDefault,
): RegisterVerdict {
  const reads = history.filter(({ type, error }) => type === 'read' && error === undefined);
  const readsOf = Map.groupBy(reads, ({ value }) => value);
  // Values are unique. So a failed write that no read saw can be left out, and any other preceded the end of its
  // first read. Otherwise each failed write would double the search.
  const writes = history.filter(isWrite).flatMap((write) => {
    if (write.error === undefined) return write;
    const seenMillis = readsOf
      .get(write.value)
      ?.reduce((first, { completedMillis }) => Math.min(first, completedMillis), Infinity);
    return seenMillis === undefined
      ? []
      : { ...write, completedMillis: Math.max(write.invokedMillis, seenMillis) };
  });
  const operations = [...writes, ...reads];
  const calls = operations.map(callOf).map((call) => ({ ...call, call }));
  const { verdict, stuck } = findLinearization(modelOf([key]), calls, stepsMax);
  if (verdict !== 'not-linearizable') return { type: verdict };
  // A write fits any state, so the search ends at a read.
  const read = operations[stuck!]!;
  const newer = operations
    .filter(({ error, value }) => error === undefined && value !== read.value)
    .filter(({ completedMillis }) => completedMillis < read.invokedMillis)
    .toSorted((a, b) => a.invokedMillis - b.invokedMillis)
    .at(-1);
  const source = history.find((one) => isWrite(one) && one.value === read.value);
  return { type: verdict, read, source, newer };
}

function callOf({ type, pod, value, invokedMillis, completedMillis }: DataOperation): KvCall {
  const times = {
    client: pod,
    callTime: invokedMillis,
    callMillis: invokedMillis,
    returnTime: completedMillis,
  };
  return type === 'write'
    ? { ...times, operation: { type: 'put', key, value: value! }, outcome: { type: 'put', revision: 0 } }
    : {
        ...times,
        operation: { type: 'get', key },
        outcome: { type: 'got', revision: 0, value, modRevision: 0 },
      };
}
