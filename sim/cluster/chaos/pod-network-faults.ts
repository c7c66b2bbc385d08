import type { RandomStream } from '../../engine/core/random-streams.ts';
import type { Impairment } from '../../manifests/chaos/experiment.ts';

/** A fault of the packets in one direction. Its ends are sets of pod UIDs, and undefined stands for any peer. */
export interface PodNetworkFault extends Impairment {
  /** The kind and name of its experiment. */
  readonly title: string;
  readonly from: ReadonlySet<string> | undefined;
  readonly to: ReadonlySet<string> | undefined;
  readonly random: RandomStream;
}

/** A request takes two round trips. These are their sizes, and Linux's first retransmission timeouts. */
const roundTrips = [
  { bytes: 60, retryMillis: 1000 },
  { bytes: 1500, retryMillis: 200 },
];
/** No client waits for this long. */
const delayMillisMax = 120_000;

/** Faults of single pods' networks. The engine's faults apply to whole hosts. */
export class PodNetworkFaults {
  readonly active = new Set<PodNetworkFault>();

  /** Samples the extra time of a request on a new connection. `client` is undefined if it is not a pod. */
  delayMillis(client: string | undefined, server: string): number {
    if (this.active.size === 0) return 0;
    const faults = this.affecting(client, server);
    let millis = 0;
    for (const { bytes, retryMillis } of roundTrips) {
      for (
        let wait = retryMillis;
        millis < delayMillisMax && faults.some(({ random, loss }) => random.chance(loss));
        wait *= 2
      )
        millis += wait;
      for (const { latencyMillis, jitterMillis, bytesPerSecond, random } of faults)
        millis +=
          Math.max(0, latencyMillis + random.between(-jitterMillis, jitterMillis)) +
          (1000 * bytes) / bytesPerSecond;
    }
    return Math.min(millis, delayMillisMax);
  }

  affecting(client: string | undefined, server: string): readonly PodNetworkFault[] {
    return [...this.#between(client, server), ...this.#between(server, client)];
  }

  #between(sender = '', receiver = ''): readonly PodNetworkFault[] {
    return [...this.active].filter(
      ({ from, to }) => (from?.has(sender) ?? true) && (to?.has(receiver) ?? true),
    );
  }
}
