import type { Lease } from '../../api/types/coordination.ts';
import type { ApiClient } from '../../client/api-client.ts';
import type { BackoffOptions } from '../../client/backoff.ts';
import { leases } from '../../client/resources.ts';
import { createInformer } from '../../client/shared-informer.ts';
import type { Platform } from '../../platform/platform.ts';

/**
 * Records when a candidate saw each Lease change, by its own clock, so that as the leader it can continue the nodes'
 * grace periods.
 *
 * A node's silence counts only while the renewals of other Leases arrive, including the leader's. If none arrives for
 * longer than a leader can stay in office, then the control plane was down or this server was cut off, and every
 * silence starts again.
 */
export class StandbyHeartbeats {
  readonly #platform: Platform;
  readonly #gapMillisMax: number;
  /** By the Lease's uid. */
  readonly #seen = new Map<string, { readonly version: string; readonly millis: number }>();
  #lastEventMillis = -Infinity;
  #lastGapEndMillis = 0;

  constructor(platform: Platform, renewDeadlineMillis: number) {
    this.#platform = platform;
    this.#gapMillisMax = renewDeadlineMillis;
  }

  async run(client: ApiClient, backoff: BackoffOptions, signal: AbortSignal): Promise<void> {
    const informer = createInformer(client, this.#platform, leases, { backoff });
    informer.addHandler({
      added: (lease) => this.#observe(lease),
      updated: (_before, lease) => this.#observe(lease),
      deleted: ({ metadata }) => void this.#seen.delete(metadata.uid),
    });
    await informer.run(signal);
  }

  /** Returns since when the Lease is known to be unchanged, although it could have been renewed. */
  unchangedSinceMillis({ metadata }: Lease): number | undefined {
    const seen = this.#seen.get(metadata.uid);
    if (seen?.version !== metadata.resourceVersion || this.#isInGap()) return undefined;
    return Math.max(seen.millis, this.#lastGapEndMillis);
  }

  #observe({ metadata }: Lease): void {
    const millis = this.#platform.clock.monotonicMillis();
    if (this.#isInGap()) this.#lastGapEndMillis = millis;
    this.#lastEventMillis = millis;
    this.#seen.set(metadata.uid, { version: metadata.resourceVersion, millis });
  }

  #isInGap(): boolean {
    return this.#platform.clock.monotonicMillis() - this.#lastEventMillis > this.#gapMillisMax;
  }
}
