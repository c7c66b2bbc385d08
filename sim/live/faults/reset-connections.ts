/** Resets the TCP connections between two hosts, including those of their pods. */

import { runOn, type FaultHost } from './fault-host.ts';

/** A pod can disappear while the loop runs. */
const everywhere = (command: string): string => `${command}
for namespace in /run/netns/*; do nsenter --net="$namespace" ${command} 2>/dev/null || :; done`;

/** Returns the addresses of a host and of its pods. */
async function listAddresses(host: FaultHost): Promise<ReadonlySet<string>> {
  const output = await runOn(host, 'list the addresses', everywhere('ip -4 -oneline address show'));
  return new Set(output?.matchAll(/ inet ([\d.]+)/g).map(([, address]) => address!));
}

/**
 * Closes the sockets of `host` whose peers are on `others`, and returns their number. The kernel sends each peer a reset.
 * A client of a Service has the cluster IP as its peer, so only the server's end of such a connection is found.
 */
export async function resetConnections(host: FaultHost, others: readonly FaultHost[]): Promise<number> {
  const [own, ...far] = await Promise.all([host, ...others].map(listAddresses));
  const peers = far
    .flatMap((addresses) => [...addresses.difference(own!)])
    .map((address) => `dst ${address}`);
  if (peers.length === 0) return 0;
  const kill = `ss --kill --tcp --numeric --no-header state synchronized exclude time-wait '${peers.join(' or ')}'`;
  const output = (await runOn(host, 'reset connections', everywhere(kill))) ?? '';
  return output.split('\n').filter((line) => line !== '').length;
}
