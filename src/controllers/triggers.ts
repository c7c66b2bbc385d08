import type { ApiObject } from '../api/types/meta.ts';
import { keyOf, type Informer, type Indexer, type ObjectKey } from '../client/informer.ts';
import type { WorkQueue } from '../client/work-queue.ts';

/**
 * Enqueues keys for every event of `informer`: by default the object's own, or those that `keysOf` returns.
 * An update enqueues the keys of both versions, so that a former owner or user is reconciled too.
 * Deletions are included, so a reconcile may find no object. Returns the informer's lister.
 */
export function enqueueFrom<T extends ApiObject>(
  informer: Informer<T>,
  queue: WorkQueue,
  keysOf: (object: T) => Iterable<ObjectKey> = (object) => [keyOf(object)],
): Indexer<T> {
  const enqueue = (...versions: T[]): void => {
    for (const key of new Set(versions.flatMap((object) => [...keysOf(object)]))) queue.add(key);
  };
  informer.addHandler({ added: enqueue, updated: enqueue, deleted: enqueue });
  return informer.lister;
}

const creationRecheckMillis = 10_000;

/**
 * Reconciles `key` once more, later. Call it when the next step depends on the events of an object that is not
 * in the cache: one that is about to be created, or that only a live read found. An informer never reports an
 * object that is created and deleted while its watch is interrupted.
 */
export function recheckCreation(queue: WorkQueue, key: ObjectKey): void {
  queue.addAfter(key, creationRecheckMillis);
}
