import { DisjointSets } from '../../../src/base/disjoint-sets.ts';
import { must } from '../../../src/base/assert.ts';
import { compareStrings } from '../../../src/base/order.ts';
import {
  describeCall,
  keysOf,
  type KvCall,
  type KvFound,
  type KvOperation,
  type KvPair,
} from '../../cluster/kv-history.ts';
import type { Anomaly } from './involved-calls.ts';
import { checkResponse, effectOf, type KvView } from './kv-model.ts';
import { findLinearization, type Linearization, type SequentialModel, type TimedCall } from './wgl.ts';

/** An operation that the search orders: a client call, or a lease expiry, which may happen at any time. */
export type SearchedCall = TimedCall & ({ readonly call: KvCall } | { readonly endOfLease: bigint });

/**
 * A set of calls whose keys no other call touches, so that it can be checked independently (Porcupine's
 * partitions, Herlihy's locality).
 */
export interface KvPartition {
  readonly keys: readonly string[];
  readonly calls: readonly SearchedCall[];
}

/** Number of trailing calls of the longest linearization that a violation message lists. */
const shownCallsMax = 4;

/**
 * Checks linearizability by search, without using revisions. Returns an anomaly if no order of the
 * calls explains their outcomes. Returns undefined if an order exists, or if the search is undecided after
 * `stepsMax` steps per partition. A step counts once for each `keysPerStep` keys of its partition.
 */
export function searchKv(
  calls: readonly KvCall[],
  stepsMax: number,
  keysPerStep = Infinity,
): Anomaly | undefined {
  for (const partition of partitionsOf(calls)) {
    const steps = Math.ceil(stepsMax / Math.max(1, partition.keys.length / keysPerStep));
    const found = findLinearization(modelOf(partition.keys), partition.calls, steps);
    if (found.verdict === 'not-linearizable') return explain(partition, found);
  }
  return undefined;
}

/**
 * Partitions the calls by key. Keys are in one partition if a call or a lease touches both. Reads that may be
 * stale are excluded.
 */
export function partitionsOf(calls: readonly KvCall[]): readonly KvPartition[] {
  const checked = calls.filter(
    ({ operation, outcome }) => outcome.type !== 'refused' && !mayBeStale(operation),
  );
  // A range also counts as touching its first key, so that ranges over unwritten keys are checked too.
  const keys = [...new Set(checked.flatMap(({ operation }) => keysOf(operation)))].toSorted(compareStrings);
  const groups = new DisjointSets<string>();
  for (const key of keys) groups.join(key, key);
  const touchedBy = (operation: KvOperation): readonly string[] =>
    operation.type === 'range'
      ? keys.filter(
          (key) => key >= operation.key && (operation.rangeEnd === '\0' || key < operation.rangeEnd),
        )
      : keysOf(operation);
  const leases = new Map<bigint, { readonly key: string; readonly callTime: number }>();
  const touched = new Map<KvCall, string>();
  for (const call of checked) {
    const { operation } = call;
    const [first, ...others] = touchedBy(operation);
    // The range is empty because its end is not after its start.
    if (first === undefined) continue;
    touched.set(call, first);
    for (const other of others) groups.join(first, other);
    if (operation.type !== 'put' || operation.lease === undefined) continue;
    const lease = leases.get(operation.lease);
    if (lease === undefined) leases.set(operation.lease, { key: first, callTime: call.callTime });
    else groups.join(lease.key, first);
  }
  const partitions = new Map<string, { readonly keys: string[]; readonly calls: SearchedCall[] }>();
  for (const key of keys) {
    const root = groups.find(key);
    const partition = partitions.get(root);
    if (partition === undefined) partitions.set(root, { keys: [key], calls: [] });
    else partition.keys.push(key);
  }
  const partitionOf = (key: string): { readonly calls: SearchedCall[] } =>
    must(partitions.get(groups.find(key)));
  for (const [call, key] of touched) {
    const { callTime, returnTime } = call;
    partitionOf(key).calls.push({ callTime, returnTime, call });
  }
  for (const [lease, { key, callTime }] of leases) {
    partitionOf(key).calls.push({ callTime, returnTime: Infinity, endOfLease: lease });
  }
  return [...partitions.values()];
}

function mayBeStale(operation: KvOperation): boolean {
  return 'serializable' in operation
    ? operation.serializable === true || operation.revision !== undefined
    : 'revision' in operation && operation.revision !== undefined;
}

interface StoredValue {
  readonly value: string;
  readonly lease: bigint | undefined;
}

/** An immutable state of a partition's keys, indexed by their position in the partition. */
export class SearchState implements KvView {
  readonly #keys: readonly string[];
  readonly #held: readonly (StoredValue | undefined)[];
  /** Leases that have ended. A put with one of them cannot succeed. */
  readonly #ended: readonly bigint[];
  #name: string | undefined;

  constructor(
    keys: readonly string[],
    held: readonly (StoredValue | undefined)[],
    ended: readonly bigint[] = [],
  ) {
    this.#keys = keys;
    this.#held = held;
    this.#ended = ended;
  }

  hasEnded(lease: bigint): boolean {
    return this.#ended.includes(lease);
  }

  /** A canonical string for the state: equal states have equal names. */
  get name(): string {
    this.#name ??= [
      this.#ended.join(),
      ...this.#held.map((one) =>
        one === undefined ? '' : `=${one.value}${one.lease === undefined ? '' : `@${one.lease}`}`,
      ),
    ].join('\0');
    return this.#name;
  }

  get(key: string): KvFound | undefined {
    const held = this.#held[this.#keys.indexOf(key)];
    return held && { value: held.value, modRevision: 0 };
  }

  range(key: string, rangeEnd: string): readonly KvPair[] {
    const pairs: KvPair[] = [];
    for (const [i, name] of this.#keys.entries()) {
      const held = this.#held[i];
      if (held !== undefined && name >= key && (rangeEnd === '\0' || name < rangeEnd))
        pairs.push({ key: name, value: held.value, modRevision: 0 });
    }
    return pairs;
  }

  with(changes: readonly { readonly key: string; readonly held: StoredValue | undefined }[]): SearchState {
    if (changes.length === 0) return this;
    const next = [...this.#held];
    for (const { key, held } of changes) next[this.#keys.indexOf(key)] = held;
    return new SearchState(this.#keys, next, this.#ended);
  }

  withoutLease(lease: bigint): SearchState {
    return new SearchState(
      this.#keys,
      this.#held.map((one) => (one?.lease === lease ? undefined : one)),
      [...this.#ended, lease].toSorted((a, b) => (a < b ? -1 : 1)),
    );
  }

  describe(): string {
    const pairs = this.range('', '\0').map(({ key, value }) => `${key} = "${value}"`);
    return pairs.length === 0 ? 'no key exists' : pairs.join(', ');
  }
}

/** Returns the sequential model of a partition. A call with an unknown outcome is accepted in any state. */
export function modelOf(keys: readonly string[]): SequentialModel<SearchState, SearchedCall> {
  return {
    initial: new SearchState(
      keys,
      keys.map(() => undefined),
    ),
    key: (state) => state.name,
    step: (state, searched) => {
      if ('endOfLease' in searched) return state.withoutLease(searched.endOfLease);
      const { operation, outcome } = searched.call;
      const lease = operation.type === 'put' ? operation.lease : undefined;
      if (lease !== undefined && state.hasEnded(lease)) return outcome.type === 'unknown' ? state : undefined;
      const { response, writes } = effectOf(state, operation);
      if (outcome.type !== 'unknown' && checkResponse(response, searched.call, false) !== undefined)
        return undefined;
      return state.with(
        writes.map(({ key, value }) => ({ key, held: value === undefined ? undefined : { value, lease } })),
      );
    },
  };
}

function explain({ keys, calls }: KvPartition, found: Linearization<SearchState>): Anomaly {
  const count = calls.filter((one) => 'call' in one).length;
  const names = keys.length > 3 ? `${keys.slice(0, 3).join(', ')} …` : keys.join(', ');
  const last = found.longest.slice(-shownCallsMax).map((i) => `${describe(calls[i]!)}`);
  const order =
    found.longest.length === 0
      ? 'no call can come first'
      : `the longest order has ${found.longest.length}, ending with ${last.join(', then ')}; after it ${found.state.describe()}`;
  const stuck = found.stuck === undefined ? undefined : calls[found.stuck];
  const why =
    stuck === undefined || !('call' in stuck)
      ? ''
      : `, but ${describeCall(stuck.call)} ${outcomeText(stuck.call)} and cannot be placed there or earlier`;
  const involved = [...found.longest.slice(-shownCallsMax).map((i) => calls[i]), stuck];
  return {
    message: `no order of the ${count} calls on ${names} explains their outcomes: ${order}${why}`,
    calls: involved.flatMap((one) => (one !== undefined && 'call' in one ? [one.call] : [])),
  };
}

function describe(searched: SearchedCall): string {
  if ('endOfLease' in searched) return `the end of lease ${searched.endOfLease}`;
  const { operation } = searched.call;
  const value =
    operation.type === 'put'
      ? ` ("${operation.value}")`
      : operation.type === 'cas'
        ? ` ("${operation.to}")`
        : '';
  return `${describeCall(searched.call)}${value}`;
}

function outcomeText({ outcome }: KvCall): string {
  switch (outcome.type) {
    case 'got':
      return outcome.value === undefined ? 'found nothing' : `returned "${outcome.value}"`;
    case 'cas':
    case 'txn':
      return outcome.succeeded ? 'succeeded' : 'failed its condition';
    case 'deleted':
      return `deleted ${outcome.count}`;
    case 'ranged':
      return `returned ${outcome.pairs.length} of ${outcome.count} pairs`;
    default:
      return 'returned';
  }
}
