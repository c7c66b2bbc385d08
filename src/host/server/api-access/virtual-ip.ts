/** The virtual IP: an address on the servers' subnet that the holder of a Lease assigns to its interface. */

import { networkInterfaces } from 'node:os';

import type { ApiClient } from '../../../client/api-client.ts';
import { LeaderElector, type LeaderElectionTiming } from '../../../client/leader-elector.ts';
import { runTogether } from '../../../client/run-together.ts';
import { fetchMemberStatus } from '../../../cluster/server/member-status.ts';
import { noSpaceError } from '../../../etcd/errors.ts';
import { cmd } from '../../../linux/command-text.ts';
import {
  hostPrefixOf,
  parseIpAddress,
  parseIpPrefix,
  parseName,
  prefixContains,
  type IpAddress,
  type Name,
} from '../../../linux/command-values.ts';
import { NetworkCommandError, NetworkCommands } from '../../../linux/network-commands.ts';
import { ProcessError } from '../../../platform/errors.ts';
import type { Address } from '../../../platform/network.ts';
import type { Platform } from '../../../platform/platform.ts';
import { Wakeup } from '../../../platform/wakeup.ts';
import { probeHolder, VirtualIpGuard } from './virtual-ip-guard.ts';

const lease = { namespace: 'kube-system', name: 'drydock-virtual-ip' };
/**
 * Shorter than the timing of other leases, because clients fail until the address has moved. Nothing fences an address,
 * so a candidate always waits for the whole duration that the holder has written.
 */
const timing: LeaderElectionTiming = {
  leaseDurationMillis: 2000,
  renewDeadlineMillis: 1800,
  retryPeriodMillis: 500,
};
const standbyPeriodMillis = 250;
/** The kernel removes the address after this time, in case the server was killed or hangs. */
const lifetimeSeconds = 4;
const refreshMillis = 2000;
/** How long a server that failed to assign the address leaves the lease to the others. */
const failurePauseMillis = 10_000;
/** How long a failed command is reported. This server does not try again while another one has the address. */
const reportedMillis = 5 * 60_000;

export interface VirtualIp {
  readonly address: IpAddress;
  readonly device: Name;
}

/** Finds the interface that can have `text` as a virtual IP, or returns the reason that there is none. */
export function locateVirtualIp(text: string, interfaces = networkInterfaces()): VirtualIp | string {
  const address = parseIpAddress(text)!;
  const subnets = Object.entries(interfaces).flatMap(([name, assigned = []]) =>
    assigned.flatMap(({ address: own, cidr, family, internal, netmask }) => {
      // An address label has the form DEVICE:SUFFIX.
      const device = parseName(name.split(':')[0]);
      const prefix = parseIpPrefix(cidr);
      const isSubnet = family === 'IPv4' && !internal && prefix?.endsWith('/32') === false;
      return isSubnet && device !== undefined ? [{ device, prefix, own, netmask }] : [];
    }),
  );
  if (subnets.some(({ own }) => own === address)) return 'it is already an address of this host';
  const subnet = subnets.find(({ prefix }) => prefixContains(prefix, hostPrefixOf(address)));
  if (subnet === undefined)
    return `it is not in a subnet of this host (${subnets.map(({ prefix }) => prefix).join(', ') || 'none'})`;
  const hostBits = ~toInteger(subnet.netmask);
  if ([0, hostBits].includes(toInteger(address) & hostBits))
    return `it is the network or broadcast address of ${subnet.prefix}`;
  return { address, device: subnet.device };
}

function isAssigned(address: IpAddress): boolean {
  return Object.values(networkInterfaces()).some((all) => all?.some((each) => each.address === address));
}

function toInteger(ipv4: string): number {
  return ipv4.split('.').reduce((sum, byte) => (sum << 8) | Number(byte), 0);
}

/**
 * Competes for the virtual IP until `signal` aborts, and has the address while it holds the lease. A full store rejects
 * every write of the lease, so its Raft leader has the address then, and clients can still delete objects.
 */
export async function runVirtualIp(
  platform: Platform,
  {
    client,
    apiListen,
    readCa,
  }: { readonly client: ApiClient; readonly apiListen: Address; readonly readCa: () => string },
  { address, device }: VirtualIp,
  signal: AbortSignal,
): Promise<void> {
  const { clock, hostname, logger } = platform;
  const commands = new NetworkCommands(platform);
  const prefix = hostPrefixOf(address);
  // With link scope, the kernel never chooses the address as the source of routed traffic, but does choose it as
  // the sender of an ARP request for the address itself.
  const assign = cmd`address replace ${prefix} dev ${device} scope link valid_lft ${lifetimeSeconds} preferred_lft ${lifetimeSeconds}`;
  // Node has no raw sockets. Probing this entry makes the kernel broadcast the gratuitous ARP requests instead.
  const announce = cmd`neighbor replace ${address} dev ${device} lladdr ff:ff:ff:ff:ff:ff nud probe`;
  // Unlike `delete`, `flush` succeeds if there is nothing to remove.
  const remove = [
    cmd`neighbor flush to ${address} dev ${device} nud all`,
    cmd`address flush dev ${device} to ${prefix} scope link`,
  ];
  const object = `${address} on ${device}`;
  const attempt = async (lines: Parameters<NetworkCommands['ip']>[0]): Promise<boolean> => {
    try {
      await commands.ip(lines);
      // A removal follows every failed assignment, so its success proves nothing.
      if (lines !== remove) platform.lastingErrors?.clear('virtual-ip', object);
      return true;
    } catch (error) {
      if (!(error instanceof NetworkCommandError || error instanceof ProcessError)) throw error;
      platform.lastingErrors?.publish({
        component: 'virtual-ip',
        object,
        cause: error.message,
        isImmediate: true,
        lifetimeMillis: reportedMillis,
      });
      logger.warn('failed to configure the virtual IP', { address, device, problem: error.message });
      return false;
    }
  };
  const guard = new VirtualIpGuard(platform, address, () =>
    probeHolder({ host: address, port: apiListen.port }, readCa()),
  );
  let hasFailed = false;
  const onStartedLeading = async (leading: AbortSignal): Promise<void> => {
    // This host still has the address if the store was full, or if its server was killed a moment ago.
    if (!isAssigned(address) && !(await guard.waitUntilReleased(leading))) return;
    if (leading.aborted) return;
    logger.info('assigning the virtual IP', { address, device });
    try {
      do hasFailed = !(await attempt([assign, announce]));
      while (!hasFailed && (await clock.sleep(refreshMillis, leading)));
    } finally {
      await attempt(remove);
      logger.info('released the virtual IP', { address, device });
    }
  };
  let elector: LeaderElector | undefined;
  let isStoreFull = false;
  const attempted = new Wakeup(clock);
  const onAttempt = (rejection: Error | undefined): void => {
    isStoreFull = rejection?.message.includes(noSpaceError().message) === true;
    attempted.notify();
  };
  const compete = async (stopping: AbortSignal): Promise<void> => {
    while (!stopping.aborted) {
      await guard.waitUntilUsable(stopping);
      // The identity need not be unique per process, so that a server that was killed resumes without waiting.
      const options = { ...lease, identity: hostname, timing, standbyPeriodMillis, onAttempt };
      elector = new LeaderElector(platform, client, options);
      await elector.run({ onStartedLeading }, stopping);
      if (hasFailed) await clock.sleep(failurePauseMillis, stopping);
    }
  };
  const holdWhileFull = async (stopping: AbortSignal): Promise<void> => {
    for (let isHeld = false; isHeld || !stopping.aborted;) {
      await attempted.wait(Infinity, stopping);
      const member =
        isStoreFull && !stopping.aborted ? await fetchMemberStatus(platform, apiListen) : undefined;
      const isLeader = member !== undefined && member.leader === member.memberId;
      const isWanted: boolean = isLeader && (isHeld || (await guard.mayAssign()));
      if (isWanted && !isHeld)
        logger.info('assigning the virtual IP while the store is full', { address, device });
      if (isWanted) await attempt([assign, announce]);
      else if (isHeld && elector?.isLeader !== true) await attempt(remove);
      isHeld = isWanted;
    }
  };
  await runTogether([compete, holdWhileFull], signal);
  platform.lastingErrors?.clear('virtual-ip', object);
}
