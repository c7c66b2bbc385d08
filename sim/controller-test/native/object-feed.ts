import { assert } from '../../../src/base/assert.ts';
import { prefixEnd, type EtcdClient, type Watch } from '../../../src/etcd/client/client.ts';
import { objectChange } from '../../cluster/member-observations.ts';
import type { RunObserver } from '../../scenario/controller-run/executor.ts';

const objectKeys = { key: '/registry/', rangeEnd: prefixEnd('/registry/') };

/** Reports the objects of a store to an observer: those that exist, and then every change. */
export class ObjectFeed {
  readonly #store: EtcdClient;
  readonly #watch: Promise<Watch>;
  readonly #waiters = new Map<PromiseWithResolvers<void>, number>();
  #reportedRevision = 0;

  constructor(store: EtcdClient, observer: Pick<RunObserver, 'objectChanged'>) {
    this.#store = store;
    this.#watch = this.#start(observer);
  }

  /** Resolves when every change that was committed before the call has been reported. */
  async sync(): Promise<void> {
    const [watch, { revision }] = await Promise.all([this.#watch, this.#store.status()]);
    if (revision <= this.#reportedRevision) return;
    const waiter = Promise.withResolvers<void>();
    this.#waiters.set(waiter, revision);
    watch.requestProgress();
    await waiter.promise;
  }

  async stop(): Promise<void> {
    (await this.#watch).cancel();
  }

  async #start(observer: Pick<RunObserver, 'objectChanged'>): Promise<Watch> {
    const report = (event: Parameters<typeof objectChange>[0]): void => {
      const change = objectChange(event, event.kv.modRevision);
      if (change !== undefined)
        observer.objectChanged(change.object, event.type === 'delete', change.revision);
    };
    const { kvs, header } = await this.#store.range(objectKeys);
    for (const kv of kvs.toSorted((a, b) => a.modRevision - b.modRevision)) report({ type: 'put', kv });
    this.#reach(header.revision);
    return this.#store.watch(
      { ...objectKeys, startRevision: header.revision + 1, prevKv: true },
      {
        created() {},
        events: (events, revision) => {
          for (const event of events) report(event);
          this.#reach(revision);
        },
        progress: (revision) => this.#reach(revision),
        closed: ({ reason }) => assert(false, `the watch of the test's objects ended: ${reason}`),
      },
    );
  }

  #reach(revision: number): void {
    this.#reportedRevision = revision;
    for (const [waiter, awaited] of this.#waiters) {
      if (awaited > revision) continue;
      this.#waiters.delete(waiter);
      waiter.resolve();
    }
  }
}
