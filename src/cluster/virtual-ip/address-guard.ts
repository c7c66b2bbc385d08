import type { Platform } from '../../platform/platform.ts';

const component = 'virtual-ip';
/** A server of this cluster that was killed or hangs has lost the address by this time, unless its host was busy. */
const lingerMillisMax = 15_000;
/** A machine may miss a probe, and another cluster's address is unassigned for a few seconds whenever it moves. */
const quietMillis = 20_000;

/** What responds at an address. `unknown` is a host that presents no certificate. */
export type Holder = 'none' | 'this-cluster' | 'other-cluster' | 'unknown';

/** Keeps a server from taking an address at which another host responds, and reports hosts outside its cluster. */
export class AddressGuard {
  readonly #platform: Platform;
  readonly #address: string;
  /** The first and the last response of a stranger. */
  #firstMillis = -Infinity;
  #lastMillis = -Infinity;

  constructor(platform: Platform, address: string) {
    this.#platform = platform;
    this.#address = address;
  }

  /** Whether a host outside the cluster has used the address recently. */
  get isBlocked(): boolean {
    return this.#platform.clock.monotonicMillis() < this.#lastMillis + quietMillis;
  }

  /** Whether that has lasted for so long that a Service should get another address. */
  get isOccupied(): boolean {
    return this.isBlocked && this.#lastMillis - this.#firstMillis > lingerMillisMax;
  }

  /** Records the result of a probe, and returns whether the address is free. */
  admits(holder: Holder): boolean {
    if (holder === 'this-cluster') {
      this.#lastMillis = -Infinity;
      this.#platform.lastingErrors?.clear(component, this.#address);
    } else if (holder !== 'none') this.#block(holder);
    return holder === 'none' && !this.isBlocked;
  }

  #block(holder: Holder): void {
    const { clock, logger, lastingErrors } = this.#platform;
    const object = this.#address;
    const host = holder === 'unknown' ? 'a host that does not serve this API' : 'a server of another cluster';
    const cause = `the virtual IP ${object} is in use by ${host}`;
    const remedy = `find that host with \`ip neighbor show ${object}\` and stop it, or choose another --virtual-ip or loadBalancerIP`;
    if (!this.isBlocked) {
      logger.warn('not taking the virtual IP', { problem: cause, remedy });
      this.#firstMillis = clock.monotonicMillis();
    }
    lastingErrors?.publish({
      component,
      object,
      cause,
      remedy,
      isImmediate: true,
      lifetimeMillis: quietMillis,
    });
    this.#lastMillis = clock.monotonicMillis();
  }
}
