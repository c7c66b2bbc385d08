import type { Platform } from '../../platform/platform.ts';

const component = 'virtual-ip';
/** A server of this cluster that was killed or hangs has lost the address by this time. */
const lingerMillisMax = 15_000;
/** Probes that are further apart do not show that a host has responded throughout. */
const probeGapMillisMax = 3000;
/** Another cluster's address is unassigned for a few seconds whenever it moves, and must not be taken then. */
const quietMillis = 20_000;

/** What responds at an address. `unknown` is a host that presents no certificate. */
export type Holder = 'none' | 'this-cluster' | 'other-cluster' | 'unknown';

/** Keeps a server from taking an address at which another host responds, and reports hosts outside its cluster. */
export class AddressGuard {
  readonly #platform: Platform;
  readonly #address: string;
  readonly #probe: () => Promise<Holder>;
  #blockedUntilMillis = -Infinity;
  #probedAtMillis = -Infinity;
  #unknownSinceMillis = 0;

  constructor(platform: Platform, address: string, probe: () => Promise<Holder>) {
    this.#platform = platform;
    this.#address = address;
    this.#probe = probe;
  }

  /** Whether a host outside the cluster has used the address recently. */
  get isBlocked(): boolean {
    return this.#platform.clock.monotonicMillis() < this.#blockedUntilMillis;
  }

  async isFree(): Promise<boolean> {
    const holder = await this.#probe();
    const nowMillis = this.#platform.clock.monotonicMillis();
    if (holder !== 'unknown' || nowMillis - this.#probedAtMillis > probeGapMillisMax)
      this.#unknownSinceMillis = nowMillis;
    this.#probedAtMillis = nowMillis;
    if (holder === 'this-cluster') this.#blockedUntilMillis = -Infinity;
    if (holder === 'other-cluster' || nowMillis - this.#unknownSinceMillis > lingerMillisMax)
      this.#block(holder);
    return holder === 'none' && !this.isBlocked;
  }

  #block(holder: Holder): void {
    const { clock, logger, lastingErrors } = this.#platform;
    const object = this.#address;
    const host = holder === 'unknown' ? 'a host that does not serve this API' : 'a server of another cluster';
    const cause = `the virtual IP ${object} is in use by ${host}`;
    const remedy = `find that host with \`ip neighbor show ${object}\` and stop it, or choose another --virtual-ip or loadBalancerIP`;
    if (!this.isBlocked) logger.warn('not taking the virtual IP', { problem: cause, remedy });
    lastingErrors?.publish({
      component,
      object,
      cause,
      remedy,
      isImmediate: true,
      lifetimeMillis: quietMillis,
    });
    this.#blockedUntilMillis = clock.monotonicMillis() + quietMillis;
  }
}
