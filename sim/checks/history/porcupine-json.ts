import type { KvOperation } from '../../cluster/kv-history.ts';
import {
  functionOf,
  keyOf,
  microOperation,
  valueOf,
  type HistoryEvent,
  type Plain,
} from './history-event.ts';

/** The arguments on which a result depends, other than the key and the value. Unset ones are not written. */
interface Options {
  readonly Serializable?: boolean | undefined;
  /** The past revision of a read. */
  readonly Revision?: number | undefined;
  readonly Limit?: number | undefined;
  readonly CountOnly?: boolean | undefined;
  /** The ID of the lease whose expiry deletes the key. */
  readonly Lease?: string | undefined;
  /** The keys and values that a transaction requires, and the steps that it runs if one differs. */
  readonly Compare?: Plain;
  readonly Failure?: Plain;
}

interface Operation {
  readonly ClientId: number;
  readonly Input: { readonly Op: string; readonly Key: Plain; readonly Value: Plain } & Options;
  readonly Call: number;
  readonly Output: {
    readonly Value: Plain;
    readonly Succeeded?: boolean;
    /** The number of keys in a range, regardless of the limit. */
    readonly Count?: number;
    readonly Revision?: number;
    readonly Unknown?: boolean;
  };
  readonly Return: number;
}

/** The return time of a call with an unknown outcome, which may take effect at any time. */
const never = Number.MAX_SAFE_INTEGER;

/**
 * Formats events as Porcupine's `[]Operation` (checker.go), in call order. Rejected calls had no effect and
 * are omitted. `Call` and `Return` are event indexes, so no two times are equal.
 */
export function porcupineJson(events: readonly HistoryEvent[]): string {
  const calls = new Map<number, HistoryEvent>();
  const operations: Operation[] = [];
  for (const event of events) {
    if (event.type === 'invoke') {
      calls.set(event.process, event);
      continue;
    }
    const call = calls.get(event.process);
    calls.delete(event.process);
    if (call !== undefined && event.outcome?.type !== 'refused') operations.push(operationOf(call, event));
  }
  for (const call of calls.values()) operations.push(operationOf(call, undefined));
  operations.sort((a, b) => a.Call - b.Call);
  return `[\n${operations.map((one) => JSON.stringify(one)).join(',\n')}\n]\n`;
}

function operationOf(call: HistoryEvent, end: HistoryEvent | undefined): Operation {
  const { operation, process } = call;
  const outcome = end?.outcome;
  const known = outcome !== undefined && 'revision' in outcome ? outcome : undefined;
  return {
    ClientId: process,
    Input: {
      Op: functionOf(operation),
      Key: keyOf(operation),
      Value: valueOf(call),
      ...optionsOf(operation),
    },
    Call: call.index,
    Output: {
      Value: end === undefined ? null : valueOf(end),
      ...(known !== undefined && 'succeeded' in known ? { Succeeded: known.succeeded } : {}),
      ...(known?.type === 'ranged' && { Count: known.count }),
      ...(known === undefined ? { Unknown: true } : { Revision: known.revision }),
    },
    Return: known === undefined ? never : end!.index,
  };
}

function optionsOf(operation: KvOperation): Options {
  switch (operation.type) {
    case 'get':
      return { Serializable: operation.serializable, Revision: operation.revision };
    case 'range': {
      const { serializable, revision, limit, countOnly } = operation;
      return { Serializable: serializable, Revision: revision, Limit: limit, CountOnly: countOnly };
    }
    case 'put':
      return { Lease: operation.lease?.toString() };
    case 'txn':
      return {
        Compare: operation.compare.map(({ key, value }) => [key, value ?? null]),
        Failure: operation.failure.map((step) => microOperation(step, undefined)),
      };
    default:
      return {};
  }
}
