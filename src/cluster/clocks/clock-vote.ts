import { ApiError } from '../../api/meta/status.ts';
import type { Lease } from '../../api/types/coordination.ts';
import type { CachedObjects } from '../../apiserver/admission/cached-objects.ts';
import { leases } from '../../client/resources.ts';
import { clockRemedy } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { PeerClocks } from './peer-clocks.ts';

/** It delays a sample, and so must be far below the tolerance. */
const sampleMillis = 2000;

/** Keeps a server with a wrong clock from leading, because the controllers store its times and act on deadlines. */
export class ClockVote {
  readonly #platform: Platform;
  readonly #clocks: PeerClocks;
  /** The last renewal of each API server's identity Lease. */
  #renewals = new Map<string, string | undefined>();
  #wasOutvoted = false;

  constructor(platform: Platform) {
    this.#platform = platform;
    this.#clocks = new PeerClocks(platform.clock);
  }

  mayLead(): boolean {
    const cause = this.#clocks.findFault();
    if (cause !== undefined && !this.#wasOutvoted)
      this.#platform.logger.warn('leaving the controllers and the scheduler to other servers', {
        cause,
        remedy: clockRemedy,
      });
    this.#wasOutvoted = cause !== undefined;
    return cause === undefined;
  }

  async run(objects: Pick<CachedObjects, 'list'>, signal: AbortSignal): Promise<void> {
    do {
      try {
        this.#sample(await objects.list<Lease>(leases, 'kube-system'));
      } catch (error) {
        // The cache is not filled yet.
        if (!(error instanceof ApiError)) throw error;
      }
    } while (await this.#platform.clock.sleep(sampleMillis, signal));
  }

  #sample(all: readonly Lease[]): void {
    const renewals = new Map<string, string | undefined>();
    for (const { metadata, spec } of all) {
      const { 'apiserver.kubernetes.io/identity': identity, 'kubernetes.io/hostname': server } =
        metadata.labels ?? {};
      if (identity === undefined || server === undefined || server === this.#platform.hostname) continue;
      renewals.set(server, spec.renewTime);
      // The first version that a server sees can be of any age.
      if (this.#renewals.has(server) && this.#renewals.get(server) !== spec.renewTime)
        this.#clocks.record(server, Date.parse(spec.renewTime ?? ''));
    }
    this.#renewals = renewals;
  }
}
