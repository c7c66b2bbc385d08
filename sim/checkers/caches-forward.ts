import type { Checker, FactType, Observation, Violation } from '../cluster/observations.ts';

/**
 * Checks that an informer's cache never goes back in time without a relist. Resource versions from a watch
 * must not fall below those of the preceding list or watch. Only a new list may be older (Kubernetes' "stale
 * reads", Sieve's time travel).
 */
export class CachesForward implements Checker {
  readonly name = 'caches-forward';
  readonly factTypes: readonly FactType[] = ['cache-moved'];
  exercised = false;
  readonly #newest = new Map<string, { readonly version: number; readonly atMillis: number }>();

  observe(observation: Observation): Violation | undefined {
    if (observation.type !== 'cache-moved') return undefined;
    const { cache, resourceVersion, relisted, atMillis } = observation;
    const newest = this.#newest.get(cache);
    // A watch without a list feeds no cache, and several may run at once.
    if (!relisted && newest === undefined) return undefined;
    this.#newest.set(cache, { version: resourceVersion, atMillis });
    this.exercised ||= !relisted;
    if (relisted || newest === undefined || resourceVersion >= newest.version) return undefined;
    const message = `the cache of ${cache} went back in time without a relist: it received version ${resourceVersion}, but had been at ${newest.version} since ${newest.atMillis.toFixed(0)} ms`;
    return { checker: this.name, atMillis, message };
  }

  finish(): undefined {
    return undefined;
  }
}
