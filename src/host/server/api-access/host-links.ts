/**
 * Follows the links on which this host can have virtual IPs: their subnets, their carriers and their gateways.
 *
 * Invariant: the kernel tests a gateway, by ARP, so that neither a busy server nor a firewall makes it look silent.
 */

import { createSocket } from 'node:dgram';
import { networkInterfaces } from 'node:os';

import { ranks, type Fault } from '../../../cluster/virtual-ip/fitness.ts';
import { cmd, type CommandText } from '../../../linux/command-text.ts';
import { hostPrefixOf, parseIpAddress, prefixContains, type Name } from '../../../linux/command-values.ts';
import type { Clock } from '../../../platform/clock.ts';
import type { ServerConfig } from '../../supervisor/cluster-plan.ts';
import { readNeighbors, readRoutes, type Route } from './kernel-tables.ts';
import { locateForServer, type VirtualIp } from './virtual-ip.ts';

/** The time in which a gateway that the kernel has forgotten responds to a new request. */
const resolveMillisMax = 500;
/** Links and routes are read again after this time, because each read costs more than all decisions of a pass. */
const cacheMillisMax = 400;
const discardPort = 9;

export class HostLinks {
  readonly #clock: Clock;
  readonly #config: Pick<ServerConfig, 'bindHost'>;
  #readAtMillis = -Infinity;
  #interfaces = networkInterfaces();
  #subnetsKey = '';
  /** The routes of a link that is set down remain here, so that its subnet is still known. */
  #routes: readonly Route[] = [];
  readonly #located = new Map<string, VirtualIp | string>();
  /** For each link that has had a virtual IP located on it: since when its gateway has had no hardware address. */
  readonly #unresolvedSinceMillis = new Map<Name, number | undefined>();

  constructor(clock: Clock, config: Pick<ServerConfig, 'bindHost'>) {
    this.#clock = clock;
    this.#config = config;
  }

  /** Returns the IPv4 addresses of the links that have a carrier. */
  read(): readonly { readonly address: string; readonly mac: string }[] {
    this.#interfaces = networkInterfaces();
    const assigned = Object.entries(this.#interfaces).flatMap(([name, all = []]) =>
      all.filter(({ family, internal }) => family === 'IPv4' && !internal).map((each) => ({ ...each, name })),
    );
    const key = assigned
      .flatMap(({ name, cidr }) => (cidr?.endsWith('/32') === false ? name + cidr : []))
      .join();
    if (key !== this.#subnetsKey) this.#located.clear();
    this.#subnetsKey = key;
    if (this.#clock.monotonicMillis() - this.#readAtMillis > cacheMillisMax) this.#readGateways();
    return assigned;
  }

  /** Returns the link for an address as of the last `read`, or the reason that there is none. */
  locate(ip: string): VirtualIp | string {
    return this.#located.getOrInsertComputed(ip, () => locateForServer(this.#config, ip, this.#interfaces));
  }

  /** Returns the hardware address of the link for an address, or an empty string if there is none. */
  macOf(ip: string): string {
    const located = this.locate(ip);
    return typeof located === 'string' ? '' : (this.#interfaces[located.device]?.[0]?.mac ?? '');
  }

  /** Returns the link of an address's subnet, if that link is down. */
  findDownLink(ip: string): Name | undefined {
    const host = hostPrefixOf(parseIpAddress(ip)!);
    return this.#routes.find(
      ({ device, prefix, gateway }) =>
        gateway === undefined && !this.#isUp(device) && prefixContains(prefix, host),
    )?.device;
  }

  /** Returns a fault if the link has a default route, and its gateway does not respond. */
  findGatewayFault(device: Name): Fault | undefined {
    const sinceMillis = this.#unresolvedSinceMillis.get(device);
    this.#unresolvedSinceMillis.set(device, sinceMillis);
    if (sinceMillis === undefined || this.#readAtMillis - sinceMillis < resolveMillisMax) return undefined;
    const cause = `its gateway ${this.#gatewayOf(device)} does not respond to ARP on ${device}`;
    const remedy = 'check the gateway, and the switches between it and this host';
    return { rank: ranks.impaired, report: { object: `gateway of ${device}`, cause, remedy } };
  }

  /** Returns the commands that make the kernel confirm the gateways. Traffic continues until three requests have failed. */
  listGatewayProbes(): readonly CommandText[] {
    const neighbors = readNeighbors();
    return [...this.#unresolvedSinceMillis.keys()].flatMap((device) => {
      const gateway = this.#gatewayOf(device);
      const entry = neighbors.find((each) => each.address === gateway && each.device === device);
      if (gateway === undefined || entry === undefined || entry.isPermanent) return [];
      return [cmd`neighbor replace ${gateway} dev ${device} lladdr ${entry.mac} nud probe`];
    });
  }

  #readGateways(): void {
    const nowMillis = this.#clock.monotonicMillis();
    this.#readAtMillis = nowMillis;
    const [routes, neighbors] = [readRoutes(), readNeighbors()];
    const isSetDown = ({ device }: Route): boolean =>
      this.#unresolvedSinceMillis.has(device) &&
      !this.#isUp(device) &&
      !routes.some((each) => each.device === device);
    this.#routes = [...routes, ...this.#routes.filter(isSetDown)];
    for (const [device, sinceMillis] of this.#unresolvedSinceMillis) {
      const gateway = this.#isUp(device) ? this.#gatewayOf(device) : undefined;
      const isUnresolved =
        gateway !== undefined &&
        !neighbors.some((each) => each.address === gateway && each.device === device);
      this.#unresolvedSinceMillis.set(device, isUnresolved ? (sinceMillis ?? nowMillis) : undefined);
      if (isUnresolved) void requestResolution(gateway);
    }
  }

  #gatewayOf(device: Name): Route['gateway'] {
    return this.#routes.find((route) => route.device === device && route.gateway !== undefined)?.gateway;
  }

  #isUp(device: Name): boolean {
    return Object.keys(this.#interfaces).some((name) => name.split(':')[0] === device);
  }
}

/** Sends an empty datagram, for which the kernel needs the hardware address. Only the neighbor table shows the outcome. */
export function requestResolution(address: string): Promise<void> {
  const socket = createSocket('udp4');
  socket.once('error', () => socket.close());
  socket.send('', discardPort, address, () => socket.close());
  return new Promise((resolve) => socket.once('close', resolve));
}
