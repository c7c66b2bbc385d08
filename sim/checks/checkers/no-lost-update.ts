import type { ConfigMap } from '../../../src/api/types/core.ts';
import type { FactType, Observation } from '../../cluster/observations.ts';
import { FactChecker } from './store/fact-checker.ts';

/**
 * Checks optimistic concurrency: each update of a counter in a ConfigMap must increment it by exactly one.
 */
export class NoLostUpdate extends FactChecker {
  readonly name = 'no-lost-update';
  readonly factTypes: readonly FactType[] = ['object-changed'];
  readonly #counts = new Map<string, number>();

  protected check(observation: Observation): string | undefined {
    if (observation.type !== 'object-changed' || observation.object.kind !== 'ConfigMap') return undefined;
    const { data, metadata } = observation.object as ConfigMap;
    if (data?.['count'] === undefined) return undefined;
    if (observation.change === 'DELETED') {
      this.#counts.delete(metadata.uid);
      return undefined;
    }
    this.exercised = true;
    const before = this.#counts.get(metadata.uid) ?? 0;
    const count = Number(data['count']);
    this.#counts.set(metadata.uid, count);
    if (count === before + 1) return undefined;
    return `lost update: ${metadata.name} went from ${before} to ${count} at revision ${observation.revision}; the write was based on a stale read`;
  }
}
