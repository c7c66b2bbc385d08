import { once } from 'node:events';
import { connect as connectTcp } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'node:tls';

import type { Holder } from '../../../cluster/virtual-ip/address-guard.ts';
import type { Responder } from '../../../cluster/virtual-ip/address-host.ts';
import { cmd } from '../../../linux/command-text.ts';
import type { Address } from '../../../platform/network.ts';
import type { RunIp } from './address-commands.ts';
import { requestResolution } from './host-links.ts';
import { readNeighbors, readUnacknowledgedBytes } from './kernel-tables.ts';
import type { VirtualIp } from './virtual-ip.ts';

/** A host on the subnet connects much sooner. Every move of the address takes this much longer. */
const connectMillisMax = 200;
const handshakeMillisMax = 1000;
/** The kernel sends three requests, one each second. RFC 5227, section 2.1.1, then waits 2 s for a response. */
export const thoroughProbeMillis = 4000;

/** The start of a TLS record of 16 KiB, for whose rest a server waits. It fills even a jumbo frame. */
const largePayload = Buffer.concat([Buffer.of(0x16, 3, 1, 0x40, 0), Buffer.alloc(10_000)]);

/** How the servers of this cluster are recognized. */
export interface KnownServers {
  readonly port: number;
  readonly ca: string;
  readonly macs: readonly string[];
  /** The servers' own addresses. The neighbor table has their hardware addresses even if no Lease was read. */
  readonly hosts: readonly string[];
}

/**
 * Finds out what responds at each address. Node has no raw sockets, but an attempt to connect makes the kernel send an
 * ARP request, which no IP firewall filters. The response is then in the neighbor table. It waits at least
 * `listenMillis` for responses.
 */
export async function probeAddresses(
  runIp: RunIp,
  targets: readonly VirtualIp[],
  { port, ca, macs, hosts }: KnownServers,
  listenMillis: number,
): Promise<readonly Holder[]> {
  await forgetNeighbors(runIp, targets);
  const [holders] = await Promise.all([
    Promise.all(targets.map(({ address }) => probeHolder({ host: address, port }, ca))),
    sleep(listenMillis),
  ]);
  const neighbors = readNeighbors();
  const known = new Set([
    ...macs,
    ...neighbors.filter(({ address }) => hosts.includes(address)).map(({ mac }) => mac),
  ]);
  return targets.map(({ address, device }, i) => {
    const holder = holders[i]!;
    const mac = neighbors.find((each) => each.address === address && each.device === device)?.mac;
    if (mac === undefined || holder === 'this-cluster' || holder === 'other-cluster') return holder;
    return known.has(mac) ? 'this-cluster' : 'unknown';
  });
}

/** Like `probeAddresses`, but only with ARP, because the addresses of load balancers do not serve the API. */
export async function findResponders(
  runIp: RunIp,
  targets: readonly VirtualIp[],
  serverHosts: readonly string[],
): Promise<ReadonlyMap<string, Responder>> {
  await forgetNeighbors(runIp, targets);
  await Promise.all(targets.map(({ address }) => requestResolution(address)));
  await sleep(connectMillisMax);
  const neighbors = readNeighbors();
  const ofServers = new Set(
    neighbors.filter(({ address }) => serverHosts.includes(address)).map(({ mac }) => mac),
  );
  return new Map(
    neighbors
      .filter(({ address, device }) =>
        targets.some((each) => each.address === address && each.device === device),
      )
      .map(({ address, mac }) => [address, { mac, isServer: ofServers.has(mac) }]),
  );
}

function forgetNeighbors(runIp: RunIp, targets: readonly VirtualIp[]): Promise<boolean> {
  return runIp(targets.map(({ address, device }) => cmd`neighbor flush to ${address} dev ${device}`));
}

/** Tests a port without its program, which may be busy. */
export function probePort(address: Address): Promise<'open' | 'closed' | 'silent'> {
  return new Promise((resolve) => {
    const socket = connectTcp(address);
    const timer = setTimeout(() => setImmediate(() => socket.destroy()), connectMillisMax);
    socket.once('connect', () => {
      resolve('open');
      socket.destroy();
    });
    socket.on('error', ({ code }: NodeJS.ErrnoException) =>
      resolve(code === 'ECONNREFUSED' ? 'closed' : 'silent'),
    );
    socket.once('close', () => {
      clearTimeout(timer);
      resolve('silent');
    });
  });
}

/** Tests the path to a TLS port without its program, which may be busy: the kernel acknowledges what it receives. */
export async function receivesLargePackets(address: Address): Promise<boolean> {
  const socket = connectTcp(address).on('error', () => {});
  const timer = setTimeout(
    () => setImmediate(() => socket.connecting && socket.destroy(new Error())),
    connectMillisMax,
  );
  try {
    await once(socket, 'connect');
    const { localPort = 0 } = socket;
    socket.write(largePayload);
    await sleep(connectMillisMax);
    return readUnacknowledgedBytes(localPort, address) === 0;
  } catch {
    return false;
  } finally {
    clearTimeout(timer);
    socket.destroy();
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
