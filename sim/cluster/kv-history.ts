/** An operation of a store client. Written values are unique within a run. */
export type KvOperation =
  | ({ readonly type: 'get'; readonly key: string } & KvReadOptions)
  | { readonly type: 'put'; readonly key: string; readonly value: string; readonly lease?: bigint }
  /** Puts `to` if the key's value is `from`. An undefined `from` requires that the key does not exist. */
  | { readonly type: 'cas'; readonly key: string; readonly from: string | undefined; readonly to: string }
  | { readonly type: 'delete'; readonly key: string }
  | ({
      readonly type: 'range';
      readonly key: string;
      readonly rangeEnd: string;
      /** Maximum number of pairs to return. 0 or unset means no limit. */
      readonly limit?: number;
      readonly countOnly?: boolean;
    } & KvReadOptions)
  | {
      readonly type: 'txn';
      /** `success` runs if all comparisons hold; otherwise `failure` runs. */
      readonly compare: readonly KvCompare[];
      readonly success: readonly KvStep[];
      readonly failure: readonly KvStep[];
      /**
       * Sends the transaction as one deletion of this range. `success` must delete, in order, every key that can
       * exist in it. Checkers and exported histories then need no model of range deletions.
       */
      readonly deletedRange?: { readonly key: string; readonly rangeEnd: string };
    };

export interface KvReadOptions {
  /** Reads the member's local state, which may be stale. */
  readonly serializable?: boolean;
  /** Reads the state at this past revision. */
  readonly revision?: number;
}

/** Holds if the key has `value`. An undefined `value` requires that the key does not exist. */
export interface KvCompare {
  readonly key: string;
  readonly value: string | undefined;
}

/** One step of a transaction. A transaction never writes a key twice. */
export type KvStep =
  | { readonly type: 'get'; readonly key: string }
  | { readonly type: 'put'; readonly key: string; readonly value: string }
  | { readonly type: 'delete'; readonly key: string };

export interface KvPair {
  readonly key: string;
  readonly value: string;
  readonly modRevision: number;
}

/**
 * The result of an operation. With `unknown`, it may have taken effect or may do so later. With `refused`, it
 * had no effect. `revision` comes from the response header.
 */
export type KvOutcome =
  | { readonly type: 'unknown' }
  | { readonly type: 'refused' }
  | ({ readonly type: 'got'; readonly revision: number } & KvFound)
  | { readonly type: 'put'; readonly revision: number }
  | { readonly type: 'cas'; readonly revision: number; readonly succeeded: boolean }
  | { readonly type: 'deleted'; readonly revision: number; readonly count: number }
  | {
      readonly type: 'ranged';
      readonly revision: number;
      readonly pairs: readonly KvPair[];
      /** Number of keys in the range, regardless of the limit. */
      readonly count: number;
      readonly more: boolean;
    }
  | {
      readonly type: 'txn';
      readonly revision: number;
      readonly succeeded: boolean;
      readonly results: readonly KvStepResult[];
    };

/** The result of reading a key. `modRevision` is 0 if the key does not exist. */
export interface KvFound {
  readonly value: string | undefined;
  readonly modRevision: number;
}

export type KvStepResult =
  | ({ readonly type: 'got' } & KvFound)
  | { readonly type: 'put' }
  | { readonly type: 'deleted'; readonly count: number };

/** A change of one key. An undefined `value` is a deletion. */
export interface KvWrite {
  readonly key: string;
  readonly value: string | undefined;
}

/**
 * A call and its outcome. `callTime` and `returnTime` are positions in the total order of the run's calls and
 * returns.
 */
export interface KvCall {
  readonly client: string;
  readonly operation: KvOperation;
  readonly callTime: number;
  readonly callMillis: number;
  /** The member that the call was sent to, if known. */
  readonly node?: string;
  /**
   * Infinity until the call returns. It stays so if the outcome is unknown, because the call may take effect
   * at any time.
   */
  returnTime: number;
  outcome: KvOutcome;
}

/** Matches calls with their returns. Each client has at most one outstanding call. */
export class KvHistory {
  readonly calls: KvCall[] = [];
  readonly #outstanding = new Map<string, KvCall>();
  #time = 0;

  call(client: string, operation: KvOperation, atMillis: number, node?: string): void {
    const call: KvCall = {
      client,
      operation,
      callTime: ++this.#time,
      callMillis: atMillis,
      ...(node === undefined ? {} : { node }),
      returnTime: Infinity,
      outcome: unknown,
    };
    this.calls.push(call);
    this.#outstanding.set(client, call);
  }

  /** Records a return and returns the completed call. */
  return(client: string, outcome: KvOutcome): KvCall | undefined {
    const call = this.#outstanding.get(client);
    this.#outstanding.delete(client);
    if (call === undefined) return undefined;
    call.outcome = outcome;
    this.#time++;
    if (outcome.type !== 'unknown') call.returnTime = this.#time;
    return call;
  }
}

const unknown: KvOutcome = { type: 'unknown' };

/**
 * Returns the revision in a call's response, or undefined if the call was rejected or its outcome is unknown.
 */
export function revisionOf({ outcome }: KvCall): number | undefined {
  return outcome.type === 'unknown' || outcome.type === 'refused' ? undefined : outcome.revision;
}

/** Returns the keys that an operation names. For a range, that is its start key. */
export function keysOf(operation: KvOperation): readonly string[] {
  if (operation.type !== 'txn') return [operation.key];
  const { compare, success, failure } = operation;
  return [...compare, ...success, ...failure].map(({ key }) => key);
}

/** Returns the values that an operation could write, on either branch. */
export function valuesOf(operation: KvOperation): readonly KvWrite[] {
  switch (operation.type) {
    case 'put':
      return [{ key: operation.key, value: operation.value }];
    case 'cas':
      return [{ key: operation.key, value: operation.to }];
    case 'txn':
      return [...operation.success, ...operation.failure].flatMap((step) =>
        step.type === 'put' ? [{ key: step.key, value: step.value }] : [],
      );
    default:
      return [];
  }
}

/** Returns the writes that a call's response acknowledged. */
export function acknowledgedWrites({
  operation,
  outcome,
}: Pick<KvCall, 'operation' | 'outcome'>): readonly KvWrite[] {
  switch (outcome.type) {
    case 'put':
      return valuesOf(operation);
    case 'cas':
      return outcome.succeeded ? valuesOf(operation) : [];
    case 'deleted':
      return outcome.count > 0 && operation.type === 'delete'
        ? [{ key: operation.key, value: undefined }]
        : [];
    case 'txn':
      return operation.type === 'txn'
        ? acknowledgedSteps(outcome.succeeded ? operation.success : operation.failure, outcome.results)
        : [];
    default:
      return [];
  }
}

function acknowledgedSteps(steps: readonly KvStep[], results: readonly KvStepResult[]): readonly KvWrite[] {
  return steps.flatMap((step, i): readonly KvWrite[] => {
    const result = results[i];
    if (step.type === 'put') return [{ key: step.key, value: step.value }];
    if (step.type === 'delete' && result?.type === 'deleted' && result.count > 0) {
      return [{ key: step.key, value: undefined }];
    }
    return [];
  });
}

/** Describes a call for violation messages: `the put of /kv/1 by client-2.0 at 12.345 ms`. */
export function describeCall({ client, operation, callMillis, node }: KvCall): string {
  const of =
    operation.type === 'txn'
      ? [...new Set(keysOf(operation))].join(', ')
      : operation.type === 'range'
        ? `[${operation.key}, ${operation.rangeEnd})`
        : operation.key;
  const how = 'serializable' in operation && operation.serializable === true ? 'serializable ' : '';
  const past =
    'revision' in operation && operation.revision !== undefined ? ` at revision ${operation.revision}` : '';
  const through = node === undefined ? '' : ` through ${node}`;
  return `the ${how}${operation.type} of ${of}${past} by ${client}${through} at ${callMillis.toFixed(3)} ms`;
}
