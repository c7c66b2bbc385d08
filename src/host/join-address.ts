/** Chooses and tests the address of a joining server or agent, before the cluster records it. */

import { isIP } from 'node:net';

import type { Node } from '../api/types/node.ts';
import { must } from '../base/assert.ts';
import { UserError } from '../base/user-error.ts';
import { formatAddress } from '../cluster/address.ts';
import type { DiscoveredCluster } from '../cluster/join/discovery.ts';
import { probeMillisMax } from '../cluster/join/port-probe.ts';
import type { Address } from '../platform/network.ts';
import { connectionSourceTo, isOwnAddress, isRoutable, machineAddress } from './machine-address.ts';

const moveServerRemedy = 'restart that server with --advertise-address and an address that all hosts reach';

function sourcesTo(servers: readonly Address[], from?: string): Promise<readonly (string | undefined)[]> {
  return Promise.all(servers.map((server) => connectionSourceTo(server, probeMillisMax, from)));
}

async function chooseSource(sources: readonly (string | undefined)[]): Promise<string> {
  return sources.find((source) => source !== undefined && isRoutable(source)) ?? (await machineAddress());
}

async function describeUnreachable(server: Address): Promise<string> {
  const advertises = `a server of the cluster advertises ${formatAddress(server)}`;
  return (await isOwnAddress(server.host))
    ? `${advertises}, but this host has that address too: ${moveServerRemedy}`
    : `${advertises}, which this host cannot reach: open TCP port ${server.port} in its firewall (see \`drydock check\` there), or ${moveServerRemedy}`;
}

/**
 * Returns `given`, or else the address from which this host reaches `peers`.
 *
 * @throws UserError unless it reaches all of them, because any can become the leader
 */
export async function chooseServerAddress(
  peers: readonly Address[],
  given: string | undefined,
): Promise<string> {
  const sources = await sourcesTo(peers);
  const unreachable = peers.find((_, i) => sources[i] === undefined);
  if (unreachable !== undefined)
    throw new UserError(`cannot join: ${await describeUnreachable(unreachable)}`);
  return given ?? (await chooseSource(sources));
}

/**
 * Returns `given`, or else the address from which this host reaches `apiServers`. The servers need not be able to
 * connect to it, because an agent behind a firewall or NAT opens tunnels.
 *
 * @throws UserError
 */
export async function chooseAgentAddress(
  { platform, server }: DiscoveredCluster,
  apiServers: readonly Address[],
  given: string | undefined,
): Promise<string> {
  const sources = await sourcesTo(apiServers);
  const reached = apiServers.filter((_, i) => sources[i] !== undefined);
  if (reached.length === 0) {
    // The previous address of a server that has just moved can still be listed.
    const areOwn = await Promise.all(apiServers.map(({ host }) => isOwnAddress(host)));
    const foreign = apiServers.find((_, i) => !areOwn[i]);
    const problem = await describeUnreachable(foreign ?? must(apiServers[0]));
    if (foreign === undefined) throw new UserError(`cannot join: ${problem}`);
    platform.logger.warn('pods on this node cannot reach the API', { problem });
  }
  if (given === undefined)
    return await chooseSource(reached.length > 0 ? sources : await sourcesTo([server]));
  if (isIP(given) === 0) return given;
  if (!(await isOwnAddress(given))) {
    throw new UserError(
      `cannot join with --advertise-address ${given}: this host does not have that address: correct the setting, or remove it`,
    );
  }
  const candidates = reached.filter(({ host }) => isIP(host) === isIP(given));
  if (candidates.length > 0 && (await sourcesTo(candidates, given)).every((source) => source === undefined)) {
    platform.logger.warn("the servers cannot reach this node's address", {
      address: given,
      remedy: `unless the other nodes reach it, restart with --advertise-address ${await chooseSource(sources)}`,
    });
  }
  return given;
}

/**
 * Rejects the address of another node's kubelet. A node that is not ready may have lost its address to this host.
 *
 * @throws UserError
 */
export function rejectTakenAddress(nodes: readonly Node[], nodeName: string, { host, port }: Address): void {
  const owner = nodes.find(
    ({ metadata, status }) =>
      metadata.name !== nodeName &&
      status?.daemonEndpoints?.kubeletEndpoint?.Port === port &&
      status.addresses?.some(({ type, address }) => type === 'InternalIP' && address === host) === true &&
      status.conditions?.some((each) => each.type === 'Ready' && each.status === 'True') === true,
  )?.metadata.name;
  if (owner === undefined) return;
  throw new UserError(
    `cannot join with the address ${host}, because the node ${owner} has it: specify another with --advertise-address, or, if that node is gone, run \`kubectl delete node ${owner}\` first`,
  );
}
