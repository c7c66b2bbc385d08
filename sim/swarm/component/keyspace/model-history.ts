import { compareStrings } from '../../../../src/base/order.ts';
import type { Event, LeaseId, RequestOp, ResponseOp } from '../../../../src/mvcc/types.ts';
import { RequestModel, type Keys } from '../../../checks/checkers/store/request-model.ts';

/** A change of one key. The `kv` of a deletion has only these two fields. */
export type Change = Pick<Event, 'type' | 'prevKv'> & { readonly kv: { key: string; modRevision: number } };

/** Every revision of the reference model of `store-responses`. */
export class ModelHistory {
  compacted = 0;
  readonly leases = new Map<LeaseId, number>();
  /** The keys and the changes of each revision. An empty store is at revision 1. */
  readonly #keys: Keys[] = [new Map(), new Map()];
  readonly changes: (readonly Change[])[] = [[], []];

  get revision(): number {
    return this.#keys.length - 1;
  }

  get keys(): Keys {
    return this.#keys.at(-1)!;
  }

  /** Returns the response or the possible errors, and the keys to `commit` once the request has ended. */
  predict(operation: RequestOp): { response: ResponseOp['response']; errors: readonly string[]; keys: Keys } {
    const { revision, compacted, keys, leases } = this;
    const model = new RequestModel({ revision, compacted, keys, leases }, (at) => this.#keys[at] ?? keys);
    const { response } = model.run(operation);
    return { response, errors: model.errors, keys: model.errors.length > 0 ? keys : model.keys };
  }

  /** Adds a revision if the keys differ. Generated requests change each key at most once, in ascending order. */
  commit(keys: Keys): void {
    const before = this.keys;
    const modRevision = this.revision + 1;
    const changes = [...new Set([...before.keys(), ...keys.keys()])]
      .filter((key) => before.get(key) !== keys.get(key))
      .toSorted(compareStrings)
      .map((key): Change => {
        const [prevKv, kv] = [before.get(key), keys.get(key)];
        return { type: kv ? 'put' : 'delete', kv: kv ?? { key, modRevision }, ...(prevKv && { prevKv }) };
      });
    if (changes.length === 0) return;
    this.#keys.push(keys);
    this.changes.push(changes);
  }
}
