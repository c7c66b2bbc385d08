import { leases } from '../../../src/client/resources.ts';
import { isKind } from '../../cluster/cluster-state.ts';
import type { Observation } from '../../cluster/observations.ts';

/** Tracks how far the informers of a leader-elected component have certainly advanced. */
export class LeaderCaches {
  readonly #component: string;
  /** By cache: its revision, and the one that it had before the instant of its last move. */
  readonly #positions = new Map<string, { revision: number; before: number; atMillis: number }>();
  /** For each host, the revision at which it last acquired the Lease. */
  readonly #electedAt = new Map<string, number>();
  #holder = '';
  #leader = '';

  /** `component` is also the name of the Lease. */
  constructor(component: string) {
    this.#component = component;
  }

  /** The host that last acquired the Lease. */
  get leader(): string {
    return this.#leader;
  }

  observe(observation: Observation): void {
    if (observation.type === 'cache-moved') {
      const { cache, resourceVersion: revision, atMillis } = observation;
      if (!cache.includes(this.#component)) return;
      const last = this.#positions.get(cache);
      const before = last?.atMillis === atMillis ? last.before : (last?.revision ?? 0);
      this.#positions.set(cache, { revision, before, atMillis });
    } else if (observation.type === 'object-changed' && isKind(observation.object, leases)) {
      const { metadata, spec } = observation.object;
      const holder = spec.holderIdentity ?? '';
      if (metadata.name !== this.#component || metadata.namespace !== 'kube-system') return;
      if (holder !== '' && holder !== this.#holder) {
        // An identity is the host name plus a suffix that is unique to the incarnation.
        this.#leader = holder.split('_')[0]!;
        this.#electedAt.set(this.#leader, observation.revision);
      }
      this.#holder = holder;
    }
  }

  /**
   * Returns a revision up to which the component on `host` must know the changes of a resource. A leader must
   * know everything from before its election. Events of this instant may not have reached their handlers yet.
   */
  seen(host: string, resource: string, nowMillis: number): number {
    const position = this.#positions.get(`${host} ${this.#component} ${resource}`);
    const revision = position?.atMillis === nowMillis ? position.before : position?.revision;
    return Math.max(revision ?? 0, this.#electedAt.get(host) ?? 0);
  }
}
