import { keyOf } from '../../../../src/client/informer.ts';
import type { InspectedInformer } from '../../../../src/client/shared-informer.ts';
import { groupOf, type ClusterState } from '../../../cluster/cluster-state.ts';
import type { Checker, FactType, Observation, Violation } from '../../../cluster/observations.ts';
import { selectionOf } from '../api/call.ts';

/** A cluster's history lacks Events, node Leases and encrypted Secrets. */
const unknownKinds = new Set(['Event', 'Lease', 'Secret']);

/** Checks at each tick that every informer equals the store at its revision. */
export class CachesMatch implements Checker {
  readonly name = 'caches-match';
  readonly factTypes: readonly FactType[] = ['cache-created', 'tick'];
  exercised = false;
  /** The caches, each with the revision at which it was last compared. */
  readonly #caches = new Map<Observation & { type: 'cache-created' }, number>();

  observe(fact: Observation, state: ClusterState): Violation | undefined {
    if (fact.type === 'cache-created') this.#caches.set(fact, 0);
    if (fact.type !== 'tick') return undefined;
    for (const [created, revision] of this.#caches) {
      const cache = created.cache as InspectedInformer;
      let message: string | undefined;
      if (!created.isAlive()) this.#caches.delete(created);
      else if (cache.revision() !== revision) {
        this.exercised = true;
        this.#caches.set(created, cache.revision());
        message = checkInformer(cache, state);
      }
      if (message !== undefined)
        return { checker: this.name, atMillis: fact.atMillis, where: created.host, message };
    }
    return undefined;
  }
}

function checkInformer(informer: InspectedInformer, { history }: ClusterState): string | undefined {
  const {
    ref,
    lister,
    selection: { namespace, labelSelector = '', fieldSelector = '' },
  } = informer;
  const revision = informer.revision();
  const isUnknown = history.isComplete ? ref.kind === 'Event' : unknownKinds.has(ref.kind);
  if (isUnknown || !history.isRetained(ref.kind, revision)) return undefined;
  const selects = selectionOf({
    namespace,
    name: undefined,
    query: new URLSearchParams({ labelSelector, fieldSelector }),
  });
  if (selects === undefined) return undefined;
  const stored = new Map<string, string>();
  for (const { object, revision: at } of history.versionsAt(ref.kind, revision))
    if (groupOf(object) === ref.group && selects(object)) stored.set(keyOf(object), String(at));
  const cached = (key: string): string | undefined => lister.get(key)?.metadata.resourceVersion;
  const wrong = [...stored.keys(), ...lister.list().map(keyOf)].find(
    (key) => cached(key) !== stored.get(key),
  );
  return (
    wrong &&
    `an informer of ${ref.resource} at revision ${revision} has version ${cached(wrong) ?? 'none'} of ${wrong} instead of ${stored.get(wrong) ?? 'none'}`
  );
}
