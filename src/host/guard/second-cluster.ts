/** Finds the live cluster beside which this host would start a second one. It needs no credentials. */

import { setTimeout as sleep } from 'node:timers/promises';

import { formatAddress } from '../../cluster/address.ts';
import type { Risk } from '../../cluster/guard/guard.ts';
import { serverUser } from '../../cluster/settings.ts';
import type { Address } from '../../platform/network.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import { ignoredEvents } from '../../platform/streams.ts';
import { printable } from '../admin/finding.ts';
import { probeName } from '../server/api-access/front.ts';
import type { ServerConfig } from '../supervisor/cluster-plan.ts';

/** Several times the interval at which a store member dials a peer that is down. */
const listenMillis = 750;
const callersMax = 16;

/** Reports a server that responds at one of the virtual IPs or names of an API. */
export async function findServedAddressRisk(
  addresses: readonly Address[],
  remedy: string,
): Promise<Risk | undefined> {
  const found = await findServer(addresses.filter(({ host }) => !host.startsWith('*')));
  if (found === undefined) return undefined;
  return {
    cause: `the server ${found.name} of a running cluster responds at ${formatAddress(found.address)}`,
    remedy,
  };
}

/**
 * Reports a cluster that still has a member at the address of this new server, as after a reinstallation. Its servers
 * keep dialling the peer port, so this listens there, and then verifies each caller.
 *
 * @throws NetworkError if the port is in use
 */
export async function findMembershipRisk(
  { name, mode, members, apiListen, bindHost = apiListen.host }: ServerConfig,
  remedy: string,
): Promise<Risk | undefined> {
  // No other host can reach a loopback address.
  if (mode === 'single-host') return undefined;
  const { port } = members[0]!.peerAddress;
  const callers = new Set<string>();
  const { network } = createOsPlatform({ hostname: name });
  const listener = await network.streams.listen({ host: bindHost, port }, (stream) => {
    if (callers.size < callersMax) callers.add(stream.remoteHost);
    stream.destroy();
    return ignoredEvents;
  });
  await sleep(listenMillis);
  await listener.close();
  const found = await findServer(
    [...callers].flatMap((host) => [
      { host, port },
      { ...apiListen, host },
    ]),
  );
  if (found === undefined) return undefined;
  return {
    cause: `this host's address belongs to a running cluster, whose server ${found.name} is at ${found.address.host}`,
    remedy,
  };
}

async function findServer(
  addresses: readonly Address[],
): Promise<{ readonly name: string; readonly address: Address } | undefined> {
  const prefix = serverUser('');
  const found = await Promise.all(
    addresses.map(async (address) =>
      (await probeName(address, undefined))
        .filter(({ server }) => server.startsWith(prefix))
        .map(({ server }) => ({ name: printable(server.slice(prefix.length)), address })),
    ),
  );
  return found.flat()[0];
}
