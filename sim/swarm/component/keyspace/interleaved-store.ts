import type { Result } from '../../../../src/base/result.ts';
import { fromMvccError } from '../../../../src/etcd/errors.ts';
import { decodedKvs } from '../../../../src/mvcc/kv-format.ts';
import { MemoryBackend } from '../../../../src/mvcc/memory-backend.ts';
import { Budget, type Sliced } from '../../../../src/mvcc/slices.ts';
import { Store } from '../../../../src/mvcc/store.ts';
import type { LeaseId, MvccError, RequestOp } from '../../../../src/mvcc/types.ts';
import { canonicalText } from '../../../checks/checkers/store/canonical-text.ts';
import { checkerTable as rules } from '../../../checks/rules/checker-table.ts';
import { RandomStream } from '../../../engine/core/random-streams.ts';
import { RandomRequests } from '../../../scenario/workloads/requests/random-requests.ts';
import type { Run } from '../run.ts';
import { CheckedWatcher } from './checked-watcher.ts';
import { ModelHistory } from './model-history.ts';

/** The usual weight of each move. */
export const moveWeights = {
  write: 30,
  read: 6,
  resumeRead: 12,
  readLease: 1,
  hash: 1,
  lease: 3,
  compact: 3,
  scrub: 8,
  watch: 3,
  disturbWatcher: 4,
  syncWatchers: 10,
  reload: 1,
};

export type Move = keyof typeof moveWeights;

export interface KeyspaceSettings {
  readonly keys: number;
  /** The work of one slice, in units of a Budget. */
  readonly sliceUnits: number;
  readonly weights: Readonly<Record<Move, number>>;
}

const readsMax = 4;
const watchersMax = 8;
const leasesMax = 3;

/** Runs the next slice of an operation, and returns whether it has ended. */
type Resume = () => boolean;

/** A store of src/mvcc whose sliced reads and writes, compactions and watchers interleave at random. */
export class InterleavedStore {
  readonly model = new ModelHistory();
  readonly #run: Run;
  readonly #settings: KeyspaceSettings;
  readonly #moves: readonly Move[];
  readonly #backend = new MemoryBackend();
  readonly #random = new RandomStream('');
  readonly #requests: RandomRequests;
  #store = new Store(this.#backend);
  #write: Resume | undefined;
  #reads: Resume[] = [];
  #watchers: CheckedWatcher[] = [];

  constructor(run: Run, settings: KeyspaceSettings) {
    this.#run = run;
    this.#settings = settings;
    this.#moves = Object.entries(settings.weights).flatMap(([move, weight]) =>
      Array<Move>(weight).fill(move as Move),
    );
    this.#requests = new RandomRequests(this.#random, settings.keys);
  }

  /** Performs `count` random moves, and then checks the store's invariants. */
  move(seed: number, count: number): void {
    this.#random.reseed(`${seed}`);
    for (let i = 0; i < count; i++) {
      const move = this.#random.pick(this.#moves);
      this.#requests.revision = this.model.revision;
      this.#run.log('store', () => `${move} at revision ${this.model.revision}`);
      // The member applies one log entry at a time.
      if (this.#write !== undefined && ['write', 'lease', 'compact', 'reload'].includes(move)) {
        if (this.#write()) this.#write = undefined;
      } else this.#move(move);
      this.#watchers = this.#watchers.filter((one) => one.check());
    }
    this.#store.checkInvariants();
  }

  #move(move: Move): void {
    const [store, random, requests] = [this.#store, this.#random, this.#requests];
    const hasRoom = this.#reads.length < readsMax;
    switch (move) {
      case 'write':
        return void (this.#write = this.#request(requests.operation()));
      case 'read':
        return hasRoom
          ? this.#keepRead(this.#request({ type: 'range', request: requests.range() }, false))
          : undefined;
      case 'resumeRead':
        return void (this.#reads = this.#reads.filter((resume) => random.chance(0.5) || !resume()));
      case 'readLease':
        return hasRoom ? this.#readLease(requests.lease) : undefined;
      case 'hash':
        return hasRoom ? this.#hash() : undefined;
      case 'lease':
        return this.#changeLease(BigInt(1 + random.integer(leasesMax)) as LeaseId);
      case 'compact':
        return this.#compact(requests.nearRevision());
      case 'scrub':
        return void store.scrub(random.pick([1, 4, 1000]));
      case 'watch':
        return this.#watch();
      case 'disturbWatcher':
        if (this.#watchers.length > 0)
          random.pick(this.#watchers).watcher[random.pick(['pause', 'resume', 'resume'] as const)]();
        return;
      case 'syncWatchers':
        return void store.syncWatchers(random.pick([1, 4, 1000]));
      case 'reload':
        return this.#reload();
    }
  }

  /** Runs the first slice. Returns undefined if the operation has ended, upon which `done` is called. */
  #begin<T>(create: (budget: Budget) => Sliced<T>, done: (result: T) => void): Resume | undefined {
    const budget = new Budget(0);
    const operation = create(budget);
    const resume = (): boolean => {
      budget.refill(this.#settings.sliceUnits);
      const next = operation.next();
      if (next.done === true) done(next.value);
      return next.done === true;
    };
    return resume() ? undefined : resume;
  }

  #keepRead(resume: Resume | undefined): void {
    if (resume !== undefined) this.#reads.push(resume);
  }

  #request(operation: RequestOp, isEntry = true): Resume | undefined {
    const { response, errors, keys } = this.model.predict(operation);
    return this.#begin(
      (budget) => this.#perform(operation, budget),
      (result) => {
        if (isEntry) {
          this.model.commit(keys);
          this.#backend.commit();
        }
        const got = result.ok ? canonicalText(result.value) : fromMvccError(result.error.code).message;
        this.#expect(operation, got, errors.length > 0 ? errors : [canonicalText(response)]);
      },
    );
  }

  *#perform({ type, request }: RequestOp, budget: Budget): Sliced<Result<unknown, MvccError>> {
    const store = this.#store;
    if (type === 'put') return store.put(request);
    if (type === 'range') return yield* store.rangeInSlices(request, decodedKvs, budget);
    if (type === 'txn') return yield* store.txnInSlices(request, decodedKvs, budget);
    return yield* store.deleteRangeInSlices(request, decodedKvs, budget);
  }

  #changeLease(id: LeaseId): void {
    const { model } = this;
    this.#requests.lease = id;
    if (!model.leases.has(id)) {
      model.leases.set(id, 10);
      return void this.#store.leaseGrant(id, 10);
    }
    if (this.#random.chance(0.5)) return;
    this.#write = this.#begin(
      (budget) => this.#store.leaseRevokeInSlices(id, budget),
      () => {
        model.leases.delete(id);
        model.commit(new Map([...model.keys].filter(([, { lease }]) => lease !== id)));
        this.#backend.commit();
      },
    );
  }

  #readLease(id: LeaseId): void {
    if (!this.model.leases.has(id)) return;
    const expected = [...this.model.keys.values()].filter(({ lease }) => lease === id).map(({ key }) => key);
    const keys: string[] = [];
    this.#keepRead(
      this.#begin(
        (budget) => this.#store.visitLeaseKeys(id, budget, (key) => keys.push(key)),
        () => this.#expect(`the keys of lease ${id}`, keys.join(), [expected.toSorted().join()]),
      ),
    );
  }

  /** Requires that a hash in slices equals one that runs at once. */
  #hash(): void {
    const [whole, sliced] = [this.#store.hashKv(), this.#store.hashKv()];
    if (!whole.ok || !sliced.ok) return;
    while (whole.value.step(Infinity));
    const expected = whole.value.hash;
    whole.value.close();
    this.#reads.push(() => {
      if (sliced.value.step(this.#settings.sliceUnits)) return false;
      this.#expect('HashKV', `${sliced.value.hash}`, [`${expected}`]);
      sliced.value.close();
      return true;
    });
  }

  #compact(revision: number): void {
    const { model } = this;
    const isValid = revision > model.compacted && revision <= model.revision;
    this.#expect(`compact ${revision}`, `${this.#store.compact(revision).ok}`, [`${isValid}`]);
    if (isValid) model.compacted = revision;
    this.#backend.commit();
  }

  #watch(): void {
    const [random, requests] = [this.#random, this.#requests];
    if (this.#watchers.length >= watchersMax) this.#watchers.shift()!.watcher.cancel();
    const { key, rangeEnd } = requests.range();
    const request = {
      key,
      ...(rangeEnd !== undefined && { rangeEnd }),
      startRevision: random.chance(0.5) ? requests.nearRevision() : 0,
      prevKv: random.chance(0.5),
      filters: random.chance(0.2) ? [random.pick(['no-put', 'no-delete'] as const)] : [],
    };
    this.#watchers.push(new CheckedWatcher(this.#run, this.model, this.#store, request, random.chance(0.5)));
  }

  /** Rebuilds the store from its backend, as a restart and the installation of a snapshot do. */
  #reload(): void {
    for (const resume of this.#reads.splice(0)) while (!resume());
    const summaryOf = (store: Store): string =>
      canonicalText([store.revision, store.compactRevision, store.keyCount, store.leases(), store.hash()]);
    const previous = this.#store;
    const before = summaryOf(previous);
    this.#backend.commit();
    this.#store = new Store(this.#backend);
    this.#store.adoptWatchers(previous);
    this.#expect('the state after a reload', summaryOf(this.#store), [before]);
  }

  #expect(request: unknown, got: string, allowed: readonly string[]): void {
    this.#run.check(
      rules['store-responses'],
      allowed.includes(got),
      () => `${canonicalText(request)} returned ${got} instead of ${allowed.join(' or ')}`,
    );
  }
}
