import type { FactType, Observation } from '../../cluster/observations.ts';
import { Fifo } from '../../../src/base/fifo.ts';
import { FactChecker } from './store/fact-checker.ts';

/** The number of recent changes against which a list is checked. */
const changesMax = 1000;

/**
 * Checks that an informer's cache never goes back in time (Kubernetes' "stale reads", Sieve's time travel).
 * Resource versions from a watch must not fall below those of the preceding list or watch. A list must include every
 * change that was stored before it was requested, because a restarted component has no other way to detect a stale
 * server.
 */
export class CachesForward extends FactChecker {
  readonly name = 'caches-forward';
  readonly factTypes: readonly FactType[] = ['cache-moved', 'object-changed'];
  readonly #newest = new Map<string, { readonly version: number; readonly atMillis: number }>();

  readonly #changes = new Fifo<{ readonly revision: number; readonly atMillis: number }>();

  protected check(observation: Observation): string | undefined {
    if (observation.type === 'object-changed') {
      this.#changes.push({ revision: observation.revision, atMillis: observation.atMillis });
      if (this.#changes.size > changesMax) this.#changes.shift();
    }
    if (observation.type !== 'cache-moved') return undefined;
    const { cache, resourceVersion, relisted, listedAtMillis, atMillis } = observation;
    const required = listedAtMillis === undefined ? 0 : this.#revisionBefore(listedAtMillis);
    if (resourceVersion < required) {
      return `the cache of ${cache} was filled from a stale list: it has version ${resourceVersion}, but revision ${required} was stored before the list was requested`;
    }
    const newest = this.#newest.get(cache);
    // A watch without a list feeds no cache, and several may run at once.
    if (!relisted && newest === undefined) return undefined;
    this.#newest.set(cache, { version: resourceVersion, atMillis });
    this.exercised ||= !relisted;
    if (relisted || newest === undefined || resourceVersion >= newest.version) return undefined;
    return `the cache of ${cache} went back in time without a relist: it received version ${resourceVersion}, but had been at ${newest.version} since ${newest.atMillis.toFixed(0)} ms`;
  }

  #revisionBefore(millis: number): number {
    for (let i = this.#changes.size - 1; i >= 0; i--) {
      const { revision, atMillis } = this.#changes.at(i)!;
      if (atMillis < millis) return revision;
    }
    return 0;
  }
}
