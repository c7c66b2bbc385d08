import {
  describeCall,
  keysOf,
  revisionOf,
  valuesOf,
  acknowledgedWrites,
  type KvCall,
  type KvWrite,
} from '../../cluster/kv-history.ts';
import type { Anomaly } from './involved-calls.ts';
import { checkResponse, effectOf } from './kv-model.ts';
import { KvReplay } from './kv-replay.ts';

/** The store's actual history: the writes of each revision. */
export type WritesByRevision = ReadonlyMap<number, readonly KvWrite[]>;

/**
 * Checks linearizability using the revisions in response headers. They define the order, so no search is
 * needed and a million calls take seconds. Each response must match a replay at its revision, and no two
 * writes may share a revision. No call may have a revision below one that was returned before it began (for a
 * write, at or below).
 *
 * Without `history`, the clients' acknowledged writes are replayed instead, and a write with an unknown
 * outcome counts only if a read observed it.
 */
export function checkRevisions(calls: readonly KvCall[], history?: WritesByRevision): Anomaly | undefined {
  return checkRealTime(calls) ?? checkReplay(calls, history);
}

/**
 * Checks that revisions respect real time: a call must not be ordered before one that returned before it
 * began.
 */
function checkRealTime(calls: readonly KvCall[]): Anomaly | undefined {
  const begun = calls
    .filter((call) => revisionOf(call) !== undefined && !isSerializable(call))
    .toSorted((a, b) => a.callTime - b.callTime);
  const returned = begun.toSorted((a, b) => a.returnTime - b.returnTime);
  let newest: KvCall | undefined;
  let newestRevision = 0;
  let next = 0;
  for (const call of begun) {
    for (
      let ended = returned[next];
      ended !== undefined && ended.returnTime < call.callTime;
      ended = returned[++next]
    ) {
      const revision = revisionOf(ended)!;
      if (revision <= newestRevision) continue;
      newest = ended;
      newestRevision = revision;
    }
    if (newest === undefined) continue;
    const revision = revisionOf(call)!;
    if (revision < newestRevision || (revision === newestRevision && wrote(call))) {
      const message =
        `${describeCall(call)} has revision ${revision}, although ${describeCall(newest)} ` +
        `had returned with revision ${newestRevision} before it began`;
      return { message, calls: [newest, call] };
    }
  }
  return undefined;
}

interface OrderedCall {
  readonly call: KvCall;
  /** The revision of the state that the call observed. */
  readonly revision: number;
  readonly writes: boolean;
}

/** Replays all revisions in order, and checks each call's response against the state at its revision. */
function checkReplay(calls: readonly KvCall[], history: WritesByRevision | undefined): Anomaly | undefined {
  const ordered: OrderedCall[] = [];
  for (const call of calls) {
    const revision = revisionOf(call);
    if (revision !== undefined)
      ordered.push({ call, revision: observedRevision(call, revision), writes: wrote(call) });
  }
  ordered.sort((a, b) => a.revision - b.revision || Number(b.writes) - Number(a.writes));
  const seen = history === undefined ? seenByReads(calls) : undefined;
  const known = [...(history ?? seen)!.keys()].toSorted((a, b) => a - b);
  const state = new KvReplay();
  let next = 0;
  const replayUpTo = (revision: number): void => {
    for (; next < known.length && known[next]! <= revision; next++) {
      state.apply((history ?? seen)!.get(known[next]!)!, known[next]!);
    }
  };
  let writer: OrderedCall | undefined;
  for (const one of ordered) {
    const { call, revision: stateRevision, writes } = one;
    if (!writes) {
      replayUpTo(stateRevision);
      const problem = checkResponse(effectOf(state, call.operation).response, call, true);
      if (problem !== undefined)
        return {
          message: `${describeCall(call)} read revision ${stateRevision}, but ${problem}`,
          calls: [call],
        };
      continue;
    }
    if (writer?.revision === stateRevision) {
      const message = `${describeCall(writer.call)} and ${describeCall(call)} both created revision ${stateRevision}`;
      return { message, calls: [writer.call, call] };
    }
    writer = one;
    replayUpTo(stateRevision - 1);
    const effect = effectOf(state, call.operation, stateRevision);
    const problem = checkResponse(effect.response, call, true);
    if (problem !== undefined)
      return {
        message: `${describeCall(call)} created revision ${stateRevision}, but ${problem}`,
        calls: [call],
      };
    if (history === undefined) state.apply(effect.writes, stateRevision);
    else {
      const difference = differenceOfWrites(effect.writes, history.get(stateRevision));
      if (difference !== undefined)
        return {
          message: `${describeCall(call)} returned revision ${stateRevision}, which ${difference}`,
          calls: [call],
        };
    }
  }
  return undefined;
}

/** Returns the requested revision for a historical read, and the header revision for any other call. */
function observedRevision({ operation }: KvCall, revision: number): number {
  return ('revision' in operation ? operation.revision : undefined) ?? revision;
}

function isSerializable({ operation }: KvCall): boolean {
  return 'serializable' in operation && operation.serializable === true;
}

function wrote(call: KvCall): boolean {
  return call.outcome.type === 'put' || acknowledgedWrites(call).length > 0;
}

/**
 * Compares two lists of writes in order, because a revision's changes follow the order of the transaction's
 * steps.
 */
export function differenceOfWrites(
  expected: readonly KvWrite[],
  actual: readonly KvWrite[] | undefined,
): string | undefined {
  if (actual === undefined) return 'changed none of the clients’ keys';
  for (let i = 0; i < Math.max(expected.length, actual.length); i++) {
    const a = expected[i];
    const b = actual[i];
    if (a?.key !== b?.key || a?.value !== b?.value) return `has ${showWrite(b)} instead of ${showWrite(a)}`;
  }
  return undefined;
}

function showWrite(write: KvWrite | undefined): string {
  if (write === undefined) return 'nothing';
  return write.value === undefined ? `the delete of ${write.key}` : `"${write.value}" in ${write.key}`;
}

/**
 * Infers from reads which writes with unknown outcomes took effect, and at which revision. Values that no
 * client tried to write are ignored. Acknowledged writes already carry their revision.
 */
function seenByReads(calls: readonly KvCall[]): WritesByRevision {
  const attempted = new Set<string>();
  for (const { operation, outcome } of calls) {
    if (outcome.type !== 'unknown') continue;
    for (const { key, value } of valuesOf(operation)) attempted.add(`${key}=${value ?? ''}`);
  }
  const seen = new Map<number, KvWrite[]>();
  const note = (key: string, value: string | undefined, modRevision: number): void => {
    if (value === undefined || !attempted.has(`${key}=${value}`)) return;
    const writes = seen.get(modRevision) ?? [];
    if (!writes.some((write) => write.key === key)) writes.push({ key, value });
    seen.set(modRevision, writes);
  };
  for (const { operation, outcome } of calls) {
    if (outcome.type === 'got') note(keysOf(operation)[0]!, outcome.value, outcome.modRevision);
    else if (outcome.type === 'ranged') {
      for (const { key, value, modRevision } of outcome.pairs) note(key, value, modRevision);
    }
  }
  return seen;
}
