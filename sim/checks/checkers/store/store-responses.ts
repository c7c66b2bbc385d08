import { must } from '../../../../src/base/assert.ts';
import { fromMvccError } from '../../../../src/etcd/errors.ts';
import type { Request } from '../../../../src/etcd/member/request.ts';
import type { ConfState } from '../../../../src/raft/types.ts';
import type { FactType, Observation } from '../../../cluster/observations.ts';
import type { StoreCall, StoreResult } from '../../../cluster/store-calls.ts';
import { canonicalText } from './canonical-text.ts';
import { FactChecker } from './fact-checker.ts';
import { RequestModel, type Keys, type KeyspaceState } from './request-model.ts';

/** The store after one entry of the log. */
interface State extends KeyspaceState {
  readonly index: number;
  /** The members that have a NOSPACE alarm, sorted. */
  readonly alarms: readonly string[];
  readonly members?: ConfState | undefined;
}

/**
 * Checks each response against a model: the store must have had a state between the call and its return in which
 * the model gives the same response. For a write, the next revision must be the one that the model computes. Also
 * checks that no key is put under a NOSPACE alarm, and that no CORRUPT alarm is raised.
 */
export class StoreResponses extends FactChecker {
  readonly name = 'store-responses';
  readonly factTypes: readonly FactType[] = [
    'revision-applied',
    'request-applied',
    'entry-applied',
    'store-call',
    'store-return',
  ];
  #state: State = { index: 0, revision: 1, compacted: 0, keys: new Map(), leases: new Map(), alarms: [] };
  readonly #states = [this.#state];
  readonly #keysByRevision = new Map<number, Keys>();
  /** The outstanding calls, each with the position in `#states` at its start. */
  readonly #calls = new Map<string, { readonly call: StoreCall; readonly from: number }>();

  protected check(fact: Observation): string | undefined {
    const state = this.#state;
    if (fact.type === 'revision-applied') {
      const keys = new Map(state.keys);
      for (const { type, kv } of fact.events) {
        if (type === 'delete') keys.delete(kv.key);
        else if (state.alarms.length > 0)
          return `${kv.key} was put at revision ${fact.revision}, under a NOSPACE alarm`;
        else keys.set(kv.key, kv);
      }
      this.#keysByRevision.set(fact.revision, keys);
      this.#state = { ...state, keys, revision: fact.revision };
    } else if (fact.type === 'request-applied') {
      const { request } = fact;
      if (request.type === 'alarm' && request.alarm === 'corrupt')
        return `a CORRUPT alarm was raised for ${request.memberId}`;
      this.#state = { ...state, ...changesOf(request, state) };
    } else if (fact.type === 'entry-applied' && fact.entry.index > state.index) {
      this.#state = { ...state, index: fact.entry.index, members: fact.confState };
      this.#states.push(this.#state);
    } else if (fact.type === 'store-call') {
      this.#calls.set(fact.client, {
        call: fact.call,
        from: fact.call.isLocal === true ? 0 : this.#states.length - 1,
      });
    } else if (fact.type === 'store-return') return this.#checkResult(fact.client, fact.result);
    return undefined;
  }

  #checkResult(client: string, result: StoreResult): string | undefined {
    this.exercised = true;
    const { call, from } = must(this.#calls.get(client));
    const { revision } = result;
    const actual = canonicalText(result);
    let expected: string | undefined;
    for (const state of [...this.#states.slice(from), this.#state].toReversed()) {
      if (revision !== undefined && state.revision !== revision && state.revision !== revision - 1) continue;
      const allowed = this.#resultsOf(call, state);
      if (allowed.some((one) => canonicalText(one) === actual)) return undefined;
      if (expected === undefined || allowed[0]!.revision === revision) expected = canonicalText(allowed[0]);
    }
    const revisions = `revisions ${this.#states[from]!.revision} to ${this.#state.revision}`;
    return `${canonicalText(call)} returned ${actual}, which matches none of ${revisions}${expected === undefined ? '' : `; expected ${expected}`}`;
  }

  #resultsOf(call: StoreCall, state: State): readonly StoreResult[] {
    const { revision, keys, leases, members } = state;
    switch (call.type) {
      case 'compact':
        if (call.revision <= state.compacted) return [{ error: fromMvccError('compacted').message }];
        if (call.revision > revision) return [{ error: fromMvccError('future-revision').message }];
        return [this.#state.compacted >= call.revision ? {} : { error: 'the compaction was not applied' }];
      case 'malformed':
        return [{ response: 'rejected' }];
      case 'lease-ttl':
        return [{ response: leases.get(call.lease) }];
      case 'lease-keys':
        return [
          {
            revision,
            response: [...keys.keys()].filter((key) => keys.get(key)!.lease === call.lease).toSorted(),
          },
        ];
      case 'leases':
        return [{ revision, response: [...leases.keys()].map(String).toSorted() }];
      case 'alarms':
        return [{ revision, response: state.alarms }];
      case 'members':
        return [{ response: { voters: members?.voters.toSorted(), learners: members?.learners.toSorted() } }];
      case 'status':
        return [{ revision, response: { alarms: state.alarms.length } }];
      case 'holder': {
        const queue = [...keys.values()].filter(({ key }) => key.startsWith(call.prefix));
        return [{ response: queue.toSorted((a, b) => a.createRevision - b.createRevision)[0]?.key }];
      }
      default: {
        const keysAt = (at: number): Keys => this.#keysByRevision.get(at) ?? new Map();
        const model = new RequestModel(state, keysAt);
        const { response } = model.run(call);
        if (model.errors.length > 0) return model.errors.map((error) => ({ error }));
        if (call.isStreamed === true && this.#state.compacted > revision)
          return [{ revision, response }, { error: fromMvccError('compacted').message }];
        if (model.keys === keys) return [{ revision, response }];
        const isStored = areEqual(model.keys, keysAt(revision + 1));
        return [
          { revision: revision + 1, response, ...(!isStored && { error: 'the revision has other changes' }) },
        ];
      }
    }
  }
}

function areEqual(a: Keys, b: Keys): boolean {
  return (
    a.size === b.size &&
    [...a].every(([key, kv]) => kv === b.get(key) || canonicalText(kv) === canonicalText(b.get(key)))
  );
}

/** Returns what a request changes apart from keys. */
function changesOf(request: Request, { revision, compacted, leases, alarms }: State): Partial<State> {
  switch (request.type) {
    case 'compact':
      return request.revision > revision ? {} : { compacted: Math.max(compacted, request.revision) };
    case 'lease-grant':
      return alarms.length > 0 || leases.has(request.id)
        ? {}
        : { leases: new Map(leases).set(request.id, request.ttlSeconds) };
    case 'lease-revoke':
      return { leases: new Map([...leases].filter(([id]) => id !== request.id)) };
    case 'alarm': {
      const others = alarms.filter((member) => member !== request.memberId);
      return { alarms: request.action === 'activate' ? [...others, request.memberId].toSorted() : others };
    }
    default:
      return {};
  }
}
