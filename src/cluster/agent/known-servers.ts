import type { Address } from '../../platform/network.ts';
import type { AgentSettings } from '../settings.ts';

export type ServerList = Pick<AgentSettings, 'apiServers' | 'fallbackServer'>;

/**
 * The API servers that an agent knows. The list follows the endpoints of the `kubernetes` Service, but never
 * becomes empty, so that a disconnected agent can reconnect.
 */
export class KnownServers {
  #advertised: readonly Address[];
  #fallback: Address | undefined;
  #all: readonly Address[];

  constructor({ apiServers, fallbackServer }: ServerList) {
    this.#advertised = apiServers;
    this.#fallback = fallbackServer;
    this.#all = this.#merge();
  }

  /** The servers to send requests to, with the fallback last. */
  get all(): readonly Address[] {
    return this.#all;
  }

  get list(): ServerList {
    return { apiServers: this.#advertised, fallbackServer: this.#fallback };
  }

  /**
   * Replaces the advertised servers and reports whether anything changed. A server that remains keeps its object
   * identity and its order.
   */
  update(found: readonly Address[]): boolean {
    const remaining = this.#all.filter((one) => hasAddress(found, one));
    const added = found.filter((one) => !hasAddress(remaining, one));
    // A fallback that is a server's own address is dropped with that server, so that no failover waits for it.
    const isAdvertised = this.#fallback !== undefined && hasAddress(found, this.#fallback);
    if (!isAdvertised && added.length === 0 && remaining.length === this.#advertised.length) return false;
    if (isAdvertised) this.#fallback = undefined;
    // If no known server remains, the new addresses may be wrong, so the agent keeps a way back.
    if (remaining.length === 0) this.#fallback ??= this.#advertised[0];
    this.#advertised = [...remaining, ...added];
    this.#all = this.#merge();
    return true;
  }

  #merge(): readonly Address[] {
    const fallback = this.#fallback;
    return fallback === undefined || hasAddress(this.#advertised, fallback)
      ? this.#advertised
      : [...this.#advertised, fallback];
  }
}

export function hasAddress(addresses: readonly Address[], { host, port }: Address): boolean {
  return addresses.some((each) => each.host === host && each.port === port);
}
