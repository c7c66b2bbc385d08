/**
 * Relays the API of a cluster in namespaces to 127.0.0.1: one port for each server, and one for whichever
 * works.
 *
 * Invariants:
 * - A server's own port never leads to another server.
 * - Failed checks reset only connections of the shared port, and only while another server is ready.
 */

import type { Address } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import { apiAddressesOf, type ClusterPlan } from './cluster-plan.ts';
import type { PortRelay } from './port-relay.ts';
import { isReady } from './verify.ts';

/** The pause between two checks of a server. New connections avoid it from its first failed check on. */
const checkMillis = 1000;
/** A server's connections are reset after this many failed checks, because one may fail on a busy machine. */
const failedChecksMax = 3;

export class ApiRelays {
  readonly #plan: ClusterPlan;
  readonly #front: PortRelay;
  readonly #direct: readonly PortRelay[];
  /** The number of checks that each server has failed in a row. It has no entry until its first check. */
  readonly #failures = new Map<string, number>();

  constructor(
    plan: ClusterPlan,
    isReachable: (name: string) => boolean,
    createRelay: (targets: () => readonly Address[]) => PortRelay,
  ) {
    this.#plan = plan;
    this.#direct = plan.servers.map(({ name, apiListen }) =>
      createRelay(() => (isReachable(name) ? [apiListen] : [])),
    );
    this.#front = createRelay(() => {
      const reachable = plan.servers.filter(({ name }) => isReachable(name));
      const ready = reachable.filter(({ apiListen }) => this.#failures.get(apiListen.host) === 0);
      // The error of a server that is not ready is more useful than a closed connection.
      return (ready.length > 0 ? ready : reachable).map(({ apiListen }) => apiListen);
    });
  }

  /** Rejects with a NetworkError. */
  async listen(): Promise<void> {
    const { front, servers } = apiAddressesOf(this.#plan.settings);
    await this.#front.listen(front);
    for (const [i, { apiListen }] of servers.entries()) await this.#direct[i]!.listen(apiListen);
  }

  resetConnectionsTo(host: string): void {
    this.#failures.delete(host);
    for (const relay of [this.#front, ...this.#direct]) relay.resetConnectionsTo(host);
  }

  /** Checks the servers until `signal` aborts, so that the shared port also avoids one that hangs. */
  async run(platform: Platform, signal: AbortSignal): Promise<void> {
    const { servers } = apiAddressesOf(this.#plan.settings);
    if (servers.length === 1) return;
    const watch = async (relayed: Address, { host }: Address): Promise<void> => {
      do {
        const failures = (await isReady(platform, relayed)) ? 0 : (this.#failures.get(host) ?? 0) + 1;
        this.#failures.set(host, failures);
        const hasAlternative = [...this.#failures.values()].includes(0);
        if (failures >= failedChecksMax && hasAlternative) this.#front.resetConnectionsTo(host);
      } while (await platform.clock.sleep(checkMillis, signal));
    };
    await Promise.all(servers.map(({ apiListen }, i) => watch(apiListen, this.#plan.servers[i]!.apiListen)));
  }

  async close(): Promise<void> {
    await Promise.all([this.#front, ...this.#direct].map((relay) => relay.close()));
  }
}
