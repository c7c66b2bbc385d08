import { assert, must } from '../../base/assert.ts';
import { AuthStore } from '../../mvcc/auth/auth-store.ts';
import type { AuthTables } from '../../mvcc/auth/auth-tables.ts';
import type { Backend } from '../../mvcc/backend.ts';
import { Store, type StoreOptions } from '../../mvcc/store.ts';
import type { ConfState, Entry, SnapshotMetadata } from '../../raft/types.ts';
import { Alarms } from './alarms.ts';
import { readApplied, writeApplied } from './applied-state.ts';
import { History } from '../membership/history.ts';
import { Membership } from '../membership/membership.ts';
import { readReplaced } from '../membership/replaced-clusters.ts';
import { readSuccession, type Succession } from '../membership/succession.ts';

/**
 * The replicated state: keys, users, members and alarms, all in one backend. It is a function of the applied
 * entries, and becomes durable atomically with the applied index.
 */
export class StateMachine {
  readonly backend: Backend;
  readonly store: Store;
  readonly auth: AuthStore;
  readonly membership: Membership;
  readonly alarms: Alarms;
  readonly history: History;
  /** The IDs of the clusters that this one has replaced. They change only while the member is stopped. */
  readonly replacedClusters: ReadonlySet<string>;
  readonly succession: Succession | undefined;
  #applied: SnapshotMetadata;

  /** Loads the state from `backend`. */
  constructor(backend: Backend, storeOptions: StoreOptions = {}, authTables?: AuthTables) {
    this.backend = backend;
    this.store = new Store(backend, storeOptions);
    this.auth = new AuthStore(backend, authTables);
    this.membership = new Membership(backend);
    this.alarms = new Alarms(backend);
    this.history = new History(backend);
    this.replacedClusters = readReplaced(backend);
    this.succession = readSuccession(backend);
    this.#applied = must(readApplied(backend), 'backend must have an applied index');
  }

  /** The last applied index and term, and the Raft configuration at that index. */
  get applied(): SnapshotMetadata {
    return this.#applied;
  }

  /** Records that `entry` was applied, with the resulting configuration. The next `commit` persists it. */
  advance(entry: Entry, confState: ConfState): void {
    assert(entry.index === this.#applied.index + 1, 'entries must be applied once each, in order');
    this.#applied = { index: entry.index, term: entry.term, confState };
  }

  /** Ends a batch of applied entries, which then become durable atomically. */
  commit(): void {
    writeApplied(this.backend, this.#applied);
    assert(!this.store.isWriting, 'backend must not be committed during a sliced write');
    this.backend.commit();
  }
}
