/** Keeps a server from taking a virtual IP at which a host outside its cluster responds. */

import { connect } from 'node:tls';

import type { Address } from '../../../platform/network.ts';
import type { Platform } from '../../../platform/platform.ts';

const component = 'virtual-ip';
/** A host on the subnet connects much sooner. Every move of the address takes this much longer. */
const connectMillisMax = 200;
const handshakeMillisMax = 1000;
const retryMillis = 1000;
const releasePollMillis = 100;
/** A server of this cluster that was killed or hangs has lost the address by this time. */
const lingerMillisMax = 10_000;
/** Another cluster's address is unassigned for a few seconds whenever it moves, and must not be taken then. */
const quietMillis = 20_000;

/** `unknown` is a host that presents no certificate. */
type Holder = 'none' | 'this-cluster' | 'other-cluster' | 'unknown';

export class VirtualIpGuard {
  readonly #platform: Platform;
  readonly #address: string;
  readonly #probe: () => Promise<Holder>;
  #blockedUntilMillis = -Infinity;

  constructor(platform: Platform, address: string, probe: () => Promise<Holder>) {
    this.#platform = platform;
    this.#address = address;
    this.#probe = probe;
  }

  /** Resolves once this server may compete for the address, or `signal` aborts. */
  async waitUntilUsable(signal: AbortSignal): Promise<void> {
    const { clock, lastingErrors } = this.#platform;
    const startMillis = clock.monotonicMillis();
    do {
      const holder = await this.#probe();
      if (holder === 'this-cluster' || (holder === 'none' && !this.#isBlocked())) break;
      const isLasting = clock.monotonicMillis() - startMillis > lingerMillisMax;
      if (holder === 'other-cluster' || (holder === 'unknown' && isLasting)) this.#block(holder);
    } while (await clock.sleep(retryMillis, signal));
    this.#blockedUntilMillis = -Infinity;
    lastingErrors?.clear(component, this.#address);
  }

  /** Like `mayAssign`, but first waits for the host of a killed or hanging server to drop the address. */
  async waitUntilReleased(signal: AbortSignal): Promise<boolean> {
    const { clock } = this.#platform;
    const endMillis = clock.monotonicMillis() + lingerMillisMax;
    do {
      const holder = await this.#probe();
      const isLingering = holder === 'this-cluster' || holder === 'unknown';
      if (!isLingering || clock.monotonicMillis() >= endMillis) return this.#mayTakeFrom(holder);
    } while (await clock.sleep(releasePollMillis, signal));
    return false;
  }

  /** Call this just before assigning the address. An unknown host is then the previous holder, whose server has failed. */
  async mayAssign(): Promise<boolean> {
    return this.#mayTakeFrom(await this.#probe());
  }

  #mayTakeFrom(holder: Holder): boolean {
    if (holder === 'other-cluster') this.#block(holder);
    if (this.#isBlocked()) return false;
    this.#platform.lastingErrors?.clear(component, this.#address);
    return true;
  }

  #isBlocked(): boolean {
    return this.#platform.clock.monotonicMillis() < this.#blockedUntilMillis;
  }

  #block(holder: Holder): void {
    const { clock, logger, lastingErrors } = this.#platform;
    const object = this.#address;
    const host = holder === 'unknown' ? 'a host that does not serve this API' : 'a server of another cluster';
    const cause = `the virtual IP ${object} is in use by ${host}`;
    const remedy = `find that host with \`ip neighbor show ${object}\` and stop it, or choose another --virtual-ip`;
    if (!this.#isBlocked()) logger.warn('not taking the virtual IP', { problem: cause, remedy });
    lastingErrors?.publish({ component, object, cause, remedy, isImmediate: true });
    this.#blockedUntilMillis = clock.monotonicMillis() + quietMillis;
  }
}

/** Finds out what responds at `address`, with a TLS handshake that the cluster CA `ca` verifies. Sends no request. */
export function probeHolder(address: Address, ca: string): Promise<Holder> {
  return new Promise((resolve) => {
    const socket = connect({
      ...address,
      ca,
      rejectUnauthorized: false,
      checkServerIdentity: () => undefined,
    });
    let holder: Holder = 'none';
    // After a blocked event loop, timers run before the events that have arrived in the meantime.
    const giveUpConnecting = (): void => void setImmediate(() => socket.connecting && socket.destroy());
    const timers = [
      setTimeout(giveUpConnecting, connectMillisMax),
      setTimeout(() => socket.destroy(), handshakeMillisMax),
    ];
    socket.once('connect', () => (holder = 'unknown'));
    socket.once('secureConnect', () => {
      // With a wrong clock, the error does not show who has issued the certificate.
      const isUntimely = ['CERT_HAS_EXPIRED', 'CERT_NOT_YET_VALID'].includes(
        String(socket.authorizationError),
      );
      if (!isUntimely) holder = socket.authorized ? 'this-cluster' : 'other-cluster';
      socket.end();
    });
    socket.resume().on('error', ({ code }: NodeJS.ErrnoException) => {
      if (code === 'ECONNREFUSED') holder = 'unknown';
    });
    socket.once('close', () => {
      for (const timer of timers) clearTimeout(timer);
      resolve(holder);
    });
  });
}
