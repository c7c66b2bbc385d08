/**
 * Counts the IPv4 packets that a host sends or forwards, by their addresses. It counts them before a fault of a link
 * drops them, after the proxy has chosen their destination, and before their source is translated.
 */

import { failureOf, runCommand } from '../../../src/host/namespaces/commands.ts';
import { isSameBoot, type FaultHost } from '../faults/fault-host.ts';

export interface CountedPackets {
  readonly from: string;
  readonly to: string;
  readonly packets: number;
  /** Whether these are the packets that open TCP connections. Another count includes them too. */
  readonly areOpening: boolean;
}

const table = 'drydock-evidence';
/** Further pairs of addresses are not counted. */
const pairsMax = 65_535;
/** The family `bridge` sees the packets between two pods of one node. */
const hooks = { ip: ['forward', 'output'], bridge: ['forward'] };
const pair = '{ ip saddr . ip daddr counter }';

const installScript = Object.entries(hooks)
  .flatMap(([family, names]) => [
    `table ${family} ${table}`,
    `delete table ${family} ${table}`,
    `table ${family} ${table} {`,
    ...['sent', 'opening'].map(
      (set) => `set ${set} { type ipv4_addr . ipv4_addr; flags dynamic; size ${pairsMax}; }`,
    ),
    ...names.map(
      (hook) =>
        `chain ${hook} { type filter hook ${hook} priority -20; update @sent ${pair}; tcp flags & (syn | ack) == syn update @opening ${pair}; }`,
    ),
    '}\n',
  ])
  .join('\n');

/** nft cannot list the tables of two families in one command. */
const listScript = Object.keys(hooks)
  .map((family) => `nft list table ${family} ${table}`)
  .join('\n');

/** It enters only the host's network, so it also works while the host is paused. */
export class PacketCounter {
  readonly host: FaultHost;
  /** The counts that have been returned since the tables were created. */
  readonly #taken = new Map<string, number>();

  constructor(host: FaultHost) {
    this.host = host;
  }

  /**
   * Returns the packets since the last call, or why the host cannot count. It creates the tables if the host has none,
   * as after a boot. Calls must not overlap.
   */
  async take(): Promise<readonly CountedPackets[] | string> {
    const { host } = this;
    if (!host.isUp) return [];
    const { networkPrefix, initPid } = host;
    const { code, stdout } = await runCommand([...networkPrefix, 'sh', '-ec', listScript]);
    if (code === 0) return stdout.split('set ').flatMap((listing, i) => this.#newIn(listing, i));
    if (!isSameBoot(host, initPid)) return [];
    this.#taken.clear();
    const failure = failureOf(await runCommand([...networkPrefix, 'nft', '-f', '-'], installScript));
    return failure !== undefined && isSameBoot(host, initPid) ? failure : [];
  }

  #newIn(listing: string, set: number): readonly CountedPackets[] {
    return [...listing.matchAll(/([\d.]+) \. ([\d.]+) counter packets (\d+)/g)].flatMap(
      ([, from, to, count]) => {
        const key = `${set} ${from} ${to}`;
        const packets = Number(count) - (this.#taken.get(key) ?? 0);
        this.#taken.set(key, Number(count));
        return packets > 0
          ? { from: from!, to: to!, packets, areOpening: listing.startsWith('opening') }
          : [];
      },
    );
  }
}
