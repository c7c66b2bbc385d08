import { leases } from '../../../../src/client/resources.ts';
import { isKind } from '../../../cluster/cluster-state.ts';
import type { ObjectHistory } from '../../../cluster/object-history.ts';
import type { Observation } from '../../../cluster/observations.ts';

/** Tracks how far the informers of a leader-elected component have certainly advanced. */
export class LeaderCaches {
  readonly #component: string;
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
    if (observation.type === 'object-changed' && isKind(observation.object, leases)) {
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
  seen(history: ObjectHistory, host: string, resource: string, nowMillis: number): number {
    const positions = history.positionsOf(`${host} ${this.#component} ${resource}`);
    const position = positions.findLast(({ atMillis }) => atMillis < nowMillis);
    return Math.max(position?.revision ?? 0, this.#electedAt.get(host) ?? 0);
  }
}
