import { assert, must } from '../../src/base/assert.ts';
import type { HostSwitch } from '../../src/host/namespaces/host-switch.ts';
import type { TestHost } from './test-host.ts';

const subnetOf = ({ address }: TestHost): string => address.slice(0, address.lastIndexOf('.'));

/**
 * Hosts on one switch. Network faults are applied in the switch, not in the hosts, so they affect established
 * connections and pod traffic too.
 */
export class HostGroup {
  readonly all: readonly TestHost[];
  /** Its mount namespace also has the disks. */
  readonly switch: HostSwitch;
  /** The packet loss in percent, keyed by `FROM TO`. */
  readonly #lost = new Map<string, number>();
  /** The switch's rules for faults of single hosts. */
  #hostRules: readonly string[] = [];
  /** Serializes changes of faults. */
  #applied: Promise<void> = Promise.resolve();

  constructor(hostSwitch: HostSwitch, hosts: readonly TestHost[]) {
    this.switch = hostSwitch;
    this.all = hosts;
  }

  host(name: string): TestHost {
    return must(this.all.find((host) => host.name === name));
  }

  /** Drops all packets from `from` to `to`. The other direction is unaffected. */
  async cutOneWay(from: TestHost, to: TestHost): Promise<void> {
    await this.lose([[from, to]], 100);
  }

  /** Partitions `side` from the other hosts, in both directions. */
  async partition(...side: readonly TestHost[]): Promise<void> {
    await this.lose(this.linksOf(side), 100);
  }

  /** Sets the packet loss, in percent, on each FROM and TO pair. */
  async lose(links: readonly (readonly [TestHost, TestHost])[], percent: number): Promise<void> {
    for (const [from, to] of links) {
      assert(subnetOf(from) === subnetOf(to), 'packet loss across the router is not implemented');
      const link = `${from.name} ${to.name}`;
      if (percent > 0) this.#lost.set(link, percent);
      else this.#lost.delete(link);
    }
    await this.#applyFaults();
  }

  /** Drops the packets from and to `host` that are longer than `bytes`, as a switch port with a small MTU does. */
  async dropLargePackets(host: TestHost, bytes: number): Promise<void> {
    const rules = ['iifname', 'oifname'].map((side) => `${side} "${host.name}" meta length > ${bytes} drop`);
    this.#hostRules = [...this.#hostRules, ...rules];
    await this.#applyFaults();
  }

  /** Plugs the cable of `host` in, or pulls it, so that its link has no carrier. */
  setCable(host: TestHost, state: 'up' | 'down'): Promise<void> {
    return this.switch.configure('change a cable', [`link set ${host.name} ${state}`]);
  }

  /** Clears all network faults, but plugs in no cable. */
  async heal(): Promise<void> {
    this.#lost.clear();
    this.#hostRules = [];
    await this.#applyFaults();
  }

  /** Returns all links between `side` and the other hosts, in both directions. */
  linksOf(side: readonly TestHost[]): readonly (readonly [TestHost, TestHost])[] {
    const others = this.all.filter((host) => !side.includes(host));
    return side.flatMap((one) => others.flatMap((other) => [[one, other] as const, [other, one] as const]));
  }

  /** Replaces all rules atomically. */
  #applyFaults(): Promise<void> {
    this.#applied = this.#applied.then(async () => {
      const rules = [...this.#lost].map(([link, percent]) => {
        const [from, to] = link.split(' ');
        return `iifname "${from}" oifname "${to}" ${percent < 100 ? `numgen random mod 100 < ${percent} ` : ''}drop`;
      });
      const table = `table bridge faults
delete table bridge faults
table bridge faults {
  chain forward {
    type filter hook forward priority 0
    ${[...rules, ...this.#hostRules].join('\n    ')}
  }
}
`;
      await this.switch.run('set the packet filter', ['nft', '-f', '-'], table);
    });
    return this.#applied;
  }
}
