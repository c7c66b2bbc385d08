import type { ApiObject } from '../api/types/meta.ts';
import { keyOf, type Informer, type Lister, type ObjectKey } from '../client/informer.ts';
import type { WorkQueue } from '../client/work-queue.ts';

/**
 * Whatever happens to an object of `informer`, its key comes into the queue, or the keys that `keysOf` names instead: its owner's, say.
 * Its end counts too, so a reconcile may find nothing under its key. Returns where the objects are looked up.
 */
export function enqueueFrom<T extends ApiObject>(
  informer: Informer<T>,
  queue: WorkQueue,
  keysOf: (object: T) => Iterable<ObjectKey> = (object) => [keyOf(object)],
): Lister<T> {
  const enqueue = (object: T): void => {
    for (const key of keysOf(object)) queue.add(key);
  };
  informer.addHandler({ added: enqueue, updated: (_before, object) => enqueue(object), deleted: enqueue });
  return informer.lister;
}
