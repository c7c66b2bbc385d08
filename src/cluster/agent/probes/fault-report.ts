/**
 * Keeps the Node's annotation in line with the prober, so that a server on this host gives up its virtual
 * IPs.
 *
 * Invariants:
 * - The cause is compared with the cached Node, not with the last write, so an annotation that an earlier
 *   process has left is corrected too.
 * - `set` never waits for the API. A failed write is repeated with the latest cause.
 */

import { ApiError } from '../../../api/meta/status.ts';
import { podPathFaultAnnotation, podPathFaultOf } from '../../../api/nodes/node-state.ts';
import type { Node } from '../../../api/types/node.ts';
import type { ApiClient } from '../../../client/api-client.ts';
import type { Informer } from '../../../client/informer.ts';
import { nodes } from '../../../client/resources.ts';
import { NetworkError } from '../../../platform/errors.ts';
import type { Platform } from '../../../platform/platform.ts';
import { Wakeup } from '../../../platform/wakeup.ts';

/** Other nodes wait for the report, so a failed write is repeated soon. */
const retryMillis = 1000;
const failure = { component: 'pod network', object: 'report of the probes' };

export class FaultReport {
  readonly #platform: Platform;
  readonly #changed: Wakeup;
  #cause: string | undefined;

  constructor(platform: Platform) {
    this.#platform = platform;
    this.#changed = new Wakeup(platform.clock);
  }

  set(cause: string | undefined): void {
    if (cause !== this.#cause) this.#changed.notify();
    this.#cause = cause;
  }

  /** `own` has the events of the node `name`. */
  async run(client: ApiClient, own: Informer<Node>, name: string, signal: AbortSignal): Promise<void> {
    const { clock, lastingErrors } = this.#platform;
    const notify = (): void => this.#changed.notify();
    own.addHandler({ added: notify, updated: notify });
    while (!signal.aborted) {
      const node = own.lister.get(name);
      try {
        if (node !== undefined && podPathFaultOf(node) !== this.#cause) {
          const annotations = { [podPathFaultAnnotation]: this.#cause ?? null };
          await client.resource(nodes).patch(name, { metadata: { annotations } }, { type: 'merge' });
        }
        lastingErrors?.clear(failure.component, failure.object);
        await this.#changed.wait(Infinity, signal);
      } catch (error) {
        if (!(error instanceof ApiError || error instanceof NetworkError)) throw error;
        lastingErrors?.publish({ ...failure, cause: error.message });
        await clock.sleep(retryMillis, signal);
      }
    }
  }
}
