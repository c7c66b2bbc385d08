/** Follows the hosts whose agents were stopped on purpose. They send nothing, so only their kernels show that they run. */

import type { Node } from '../../api/types/node.ts';
import { knownKubeletAddress } from '../../apiserver/kubelets/kubelet-address.ts';
import { defineLimit } from '../../base/limits.ts';
import { inParallel } from '../../base/parallel.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { ignoredEvents } from '../../platform/streams.ts';

/** It covers two retransmissions of the SYN. */
const probeMillisMax = 3500;
const concurrentProbesMax = defineLimit('cluster.concurrent-fence-probes', 64, [1, 2]);

export class StoppedHosts {
  readonly #platform: Platform;
  /** When each host last responded, or was first probed, by the UID of its node. */
  #seenAtMillis = new Map<string, number>();

  constructor(platform: Platform) {
    this.#platform = platform;
  }

  /** Probes the hosts of `stopped`, and drops the records of all others. */
  async probe(stopped: readonly Node[]): Promise<void> {
    const seen = new Map<string, number>();
    await inParallel(stopped, concurrentProbesMax.value, async (node) => {
      const { uid } = node.metadata;
      const before = (await this.#responds(node)) ? undefined : this.#seenAtMillis.get(uid);
      seen.set(uid, before ?? this.#platform.clock.monotonicMillis());
    });
    this.#seenAtMillis = seen;
  }

  /** Returns for how long no probe has had a response. It is 0 for a host that is not being probed. */
  silentMillisOf({ metadata }: Node): number {
    const nowMillis = this.#platform.clock.monotonicMillis();
    return nowMillis - (this.#seenAtMillis.get(metadata.uid) ?? nowMillis);
  }

  /** A host that runs refuses a connection to the port of its stopped kubelet. */
  async #responds(node: Node): Promise<boolean> {
    const address = knownKubeletAddress(node);
    if (address === undefined) return false;
    try {
      const { streams } = this.#platform.network;
      (await streams.connect(address, ignoredEvents, { timeoutMillis: probeMillisMax })).destroy();
      return true;
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error;
      return error.code === 'ECONNREFUSED';
    }
  }
}
