/**
 * Assigns, announces and removes this host's virtual IPs.
 *
 * Node has no raw sockets, so the kernel sends the announcement: an ARP request for the address itself. It
 * names the address as the sender only if that has link scope. Such an address also becomes the source of
 * multicast and of routes without a gateway, so it has that scope only during the announcement.
 *
 * With global scope, the same request names the host's own address as the sender, so another holder responds. The
 * kernel sends it three times, one each second, and records a response to the last two.
 *
 * Invariants:
 * - Every assignment has a lifetime, so the kernel removes the addresses of a process that was killed or
 *   hangs.
 * - Removals run before assignments, and a failed removal prevents none.
 */

import { AddressLifetime } from '../../../cluster/virtual-ip/address-lifetime.ts';
import { cmd, type CommandText } from '../../../linux/command-text.ts';
import { hostPrefixOf } from '../../../linux/command-values.ts';
import type { Clock } from '../../../platform/clock.ts';
import type { RunIp } from './address-commands.ts';
import type { HostLinks } from './host-links.ts';
import { readNeighbors } from './kernel-tables.ts';
import type { VirtualIp } from './virtual-ip.ts';

/** The kernel sends the request at its next timer tick. */
const announceMillis = 20;
const broadcastMac = cmd`ff:ff:ff:ff:ff:ff`;

type Placed = VirtualIp & { readonly lifetimeSeconds: number };

export interface AddressOptions {
  /** The lifetime on a host that is not busy. */
  readonly lifetimeSeconds: number;
  /** Whether each `configure` starts a search for other holders. */
  readonly seeksRivals: boolean;
}

export class HostAddresses {
  readonly #clock: Clock;
  readonly #links: HostLinks;
  readonly #runIp: RunIp;
  readonly #seeksRivals: boolean;
  readonly #lifetime: AddressLifetime;
  #placed: readonly Placed[] = [];

  constructor(clock: Clock, links: HostLinks, runIp: RunIp, options: AddressOptions) {
    this.#seeksRivals = options.seeksRivals;
    this.#lifetime = new AddressLifetime(options.lifetimeSeconds);
    this.#clock = clock;
    this.#links = links;
    this.#runIp = runIp;
  }

  /** Returns the hardware addresses of the other holders that have responded since the last `configure`, by address. */
  findRivals(): ReadonlyMap<string, string> {
    const rivals = (this.#placed.length === 0 ? [] : readNeighbors()).filter(
      ({ address, device, mac }) =>
        String(mac) !== broadcastMac &&
        this.#placed.some((each) => each.address === address && each.device === device),
    );
    return new Map(rivals.map(({ address, mac }) => [address, mac]));
  }

  async configure(held: readonly string[], announced: readonly string[]): Promise<boolean> {
    const lifetimeSeconds = this.#lifetime.renew(this.#clock.monotonicMillis());
    if (held.length === 0) this.#lifetime.suspend();
    const searchLines = (each: Placed): readonly CommandText[] =>
      this.#seeksRivals ? [requestLine(each)] : [];
    const placed = held.flatMap((address) => {
      const located = this.#links.locate(address);
      return typeof located === 'string' ? [] : [{ ...located, lifetimeSeconds }];
    });
    const removed = this.#placed.filter(
      ({ address, device }) => !placed.some((each) => each.address === address && each.device === device),
    );
    this.#placed = placed;
    // A separate batch, because it fails if the link has been deleted.
    if (removed.length > 0) await this.#runIp(removed.flatMap(removalLines));
    const announcing = placed.filter(({ address }) => announced.includes(address));
    const lines = [
      ...announcing.flatMap((each) => [...scopeLines(each, cmd`link`), requestLine(each)]),
      ...placed.flatMap((each) =>
        announcing.includes(each) ? [] : [assignmentLine(each, cmd`global`), ...searchLines(each)],
      ),
      ...this.#links.listGatewayProbes(),
    ];
    if (lines.length > 0 && !(await this.#runIp(lines))) return false;
    if (announcing.length === 0) return true;
    await this.#clock.sleep(announceMillis);
    return this.#runIp(
      announcing.flatMap((each) => [
        forgetLine(each),
        ...scopeLines(each, cmd`global`),
        ...searchLines(each),
      ]),
    );
  }
}

function assignmentLine({ address, device, lifetimeSeconds }: Placed, scope: CommandText): CommandText {
  return cmd`address replace ${hostPrefixOf(address)} dev ${device} scope ${scope} valid_lft ${lifetimeSeconds} preferred_lft ${lifetimeSeconds}`;
}

/** Only a new assignment changes the scope. The loopback has the address in between, so that no packet is lost. */
function scopeLines(placed: Placed, scope: CommandText): readonly CommandText[] {
  const prefix = hostPrefixOf(placed.address);
  return [
    cmd`address replace ${prefix} dev lo scope host valid_lft ${placed.lifetimeSeconds} preferred_lft ${placed.lifetimeSeconds}`,
    cmd`address flush dev ${placed.device} to ${prefix}`,
    assignmentLine(placed, scope),
    cmd`address flush dev lo to ${prefix}`,
  ];
}

function requestLine({ address, device }: VirtualIp): CommandText {
  return cmd`neighbor replace ${address} dev ${device} lladdr ${broadcastMac} nud probe`;
}

function forgetLine({ address, device }: VirtualIp): CommandText {
  return cmd`neighbor flush to ${address} dev ${device} nud all`;
}

/** Unlike `delete`, `flush` succeeds if there is nothing to remove. */
function removalLines(placed: VirtualIp): readonly CommandText[] {
  const prefix = hostPrefixOf(placed.address);
  return [
    cmd`address flush dev lo to ${prefix}`,
    cmd`address flush dev ${placed.device} to ${prefix}`,
    forgetLine(placed),
  ];
}
