/** The server's part of a host's shutdown. docs/reference/nodes.md#shutdown has the whole order. */

import { setTimeout as sleep } from 'node:timers/promises';

import { respondingServers } from '../../cluster/suspicion/decision.ts';
import { causeOf } from '../../platform/lasting-errors.ts';
import { ConsoleLogger } from '../../platform/os/console-logger.ts';
import { aborted } from '../component.ts';
import { isMachineStopping, waitForAgentUnit } from '../machine-stopping.ts';
import type { StoreAdministration } from '../store/store-administration.ts';

/** A store that hangs must not keep the pods from stopping. */
const resignMillisMax = 3000;

/** Gives a server's roles to the other servers, while its API and its store member keep serving the host's agent. */
export class Handover {
  /** Undefined until the store has opened. */
  store: Pick<StoreAdministration, 'contacts' | 'resign'> | undefined;
  readonly #released = new AbortController();

  /** Aborts when the server must release the virtual IP and the leases of the scheduler and the controllers. */
  get signal(): AbortSignal {
    return this.#released.signal;
  }

  /** Returns a signal that aborts after `stop`. If the host is shutting down, the handover happens in between. */
  delay(stop: AbortSignal): AbortSignal {
    const delayed = new AbortController();
    void aborted(stop)
      .then(() => this.#prepareStop())
      .finally(() => delayed.abort());
    return delayed.signal;
  }

  async #prepareStop(): Promise<void> {
    if (!(await isMachineStopping())) return;
    await Promise.race([this.#resign(), sleep(resignMillisMax, undefined, { ref: false })]);
    await waitForAgentUnit();
  }

  async #resign(): Promise<void> {
    const logger = new ConsoleLogger();
    const { store } = this;
    try {
      // Without a successor, the controllers must stay to withdraw endpoints and detach volumes.
      if (store === undefined || respondingServers((await store.contacts()).peers).length === 0) return;
      logger.info('host is shutting down, handing over to the other servers');
      // The store goes first, because a change of its leader can drop the writes that release the leases.
      await store.resign();
      this.#released.abort();
    } catch (error) {
      logger.warn('failed to hand over to the other servers', { problem: causeOf(error) });
    }
  }
}
