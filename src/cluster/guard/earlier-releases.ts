/**
 * Keeps this release from running beside hosts that are too old for it. `--force` does not override these checks,
 * because no code handles such hosts.
 *
 * No release up to 0.6.0 reports itself to other hosts. So a server is recognized by the peer protocols that it reads,
 * and an agent by its Node. A joining host can use neither, so it needs a server that is later than 0.6.0.
 * A host that does not respond counts as stopped.
 */

import { isMap, mapOf, textOf, type JsonMap } from '../../api/formats/json.ts';
import {
  oldAgentReleaseOf,
  oldestPeerRelease,
  unknownOldRelease,
  upgradeRemedy,
} from '../../api/nodes/agent-release.ts';
import type { Node } from '../../api/types/node.ts';
import { decodeUtf8, emptyBytes } from '../../base/bytes.ts';
import { inParallel } from '../../base/parallel.ts';
import { UserError } from '../../base/user-error.ts';
import { tryHttpGet } from '../../client/http-get.ts';
import { readAll } from '../../client/server-pool.ts';
import { addressOf } from '../../etcd/membership/cluster.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Address } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import { formatAddress, httpsUrl } from '../address.ts';
import { bearerHeader, type DiscoveredCluster } from '../join/discovery.ts';
import { membersPath, oldestPeerPath, type ListedMember } from '../join/join-service.ts';
import type { JoinToken } from '../join/join-token.ts';

const timeoutMillis = 3000;
const probedNodesMax = 64;
/** The newest version of the peer protocol that 0.6.0 reads. Earlier releases reject it. */
const oldestPeerProtocol = 'drydock-peer/5';

export interface KnownPeer {
  readonly name: string;
  readonly peerAddress: Address;
}

export interface UpgradedServer {
  readonly name: string;
  /** The nodes on the same host, which stop together with the server. */
  readonly ownNodes: readonly string[];
  /** These may include the server itself, which is still running during an installation. */
  readonly apiServers: readonly Address[];
  readonly peers: readonly KnownPeer[];
}

/** Returns if no other host that is too old is running. `platform` has the server's certificate. @throws UserError */
export async function guardServerUpgrade(platform: Platform, server: UpgradedServer): Promise<void> {
  const { name, ownNodes, apiServers } = server;
  const [{ isUpgraded, responding }, listed] = await Promise.all([
    surveyServers(platform, apiServers),
    listPeers(platform, apiServers),
  ]);
  const peers = new Map([...server.peers, ...listed].map((peer) => [formatAddress(peer.peerAddress), peer]));
  const others = [...peers.values()].filter((peer) => peer.name !== name);
  const isOld = await Promise.all(others.map(({ peerAddress }) => isOldPeer(platform, peerAddress)));
  const oldServer = others.find((_, i) => isOld[i]);
  if (oldServer !== undefined) throw refusal(name, `the server ${oldServer.name}`, unknownOldRelease);
  // After a start of all hosts, a Node may still describe the agent that was replaced.
  if (isUpgraded) return;
  const node = await findRunningOldNode(platform, responding, ownNodes);
  if (node !== undefined) throw refusal(name, `the node ${node.metadata.name}`, oldAgentReleaseOf(node)!);
}

/** Returns unless the node is too old and its servers still run. `platform` has the node's certificate. @throws UserError */
export async function guardAgentUpgrade(
  platform: Platform,
  nodeName: string,
  apiServers: readonly Address[],
): Promise<void> {
  const { isUpgraded, responding } = await surveyServers(platform, apiServers);
  if (isUpgraded) return;
  const node = (await fetchFromAny(platform, responding, `/api/v1/nodes/${nodeName}`)) as Node | undefined;
  const release = node && oldAgentReleaseOf(node);
  if (release === undefined) return;
  const cause = `${release}, beside the server ${httpsUrl(responding[0]!)}, which is not upgraded`;
  throw refusal(nodeName, `the node ${nodeName}`, cause);
}

/** Returns unless the server through which this host joins has an earlier release. @throws UserError */
export async function guardJoin({ platform, server }: DiscoveredCluster, token: JoinToken): Promise<void> {
  const headers = { authorization: bearerHeader(token) };
  const request = { method: 'GET', path: oldestPeerPath, headers, body: emptyBytes };
  const response = await platform.network.http.request(server, request, {
    tls: 'unnamed',
    timeoutMillis: 10_000,
  });
  const text = decodeUtf8(await readAll(response));
  // The join itself reports a token that is rejected.
  if (response.status !== 200 || isOfUpgradedServer(mapOf(JSON.parse(text)))) return;
  throw new UserError(
    `cannot join: the server ${httpsUrl(server)} runs drydock ${oldestPeerRelease} or earlier. Nothing was changed. Join with the cluster's release, or upgrade its servers first. ${upgradeRemedy}`,
  );
}

function refusal(upgraded: string, host: string, release: string): UserError {
  return new UserError(
    `cannot upgrade ${upgraded}: ${host} runs drydock ${release}. Nothing was changed. ${upgradeRemedy}`,
  );
}

function isOfUpgradedServer(response: JsonMap): boolean {
  return 'oldestPeerRelease' in response;
}

/** `isUpgraded` is set if one of the servers is later than 0.6.0, and so has passed this guard. */
async function surveyServers(
  platform: Platform,
  servers: readonly Address[],
): Promise<{ readonly isUpgraded: boolean; readonly responding: readonly Address[] }> {
  const responses = await Promise.all(servers.map((server) => fetchJson(platform, server, oldestPeerPath)));
  return {
    isUpgraded: responses.some((response) => isOfUpgradedServer(mapOf(response))),
    responding: servers.filter((_, i) => responses[i] !== undefined),
  };
}

async function listPeers(platform: Platform, servers: readonly Address[]): Promise<readonly KnownPeer[]> {
  const lists = await Promise.all(servers.map((server) => fetchJson(platform, server, membersPath)));
  return ((lists.find(Array.isArray) ?? []) as readonly ListedMember[]).flatMap(({ name, peerUrl }) => {
    const peerAddress = addressOf(peerUrl);
    return peerAddress === undefined ? [] : { name, peerAddress };
  });
}

/** Sends a handshake that every member rejects. A member checks the protocol before the cluster's ID. */
async function isOldPeer({ clock, network }: Platform, address: Address): Promise<boolean> {
  const reason = Promise.withResolvers<string>();
  const timer = clock.setTimer(timeoutMillis, () => reason.resolve(''));
  // The connection to a host that is off fails only after the timer.
  void network.links
    .connect(address, {
      message: (message) => reason.resolve(isMap(message) ? textOf(message['reason']) : ''),
      closed: () => reason.resolve(''),
    })
    .then(
      async (link) => {
        link.send({ type: 'hello', protocol: oldestPeerProtocol, clusterId: 'check of the release' });
        await reason.promise;
        link.close();
      },
      (error: unknown) =>
        error instanceof NetworkError ? reason.resolve('') : reason.reject(error as Error),
    );
  // The second wording is that of the first release.
  return /^peer protocol mismatch|^it speaks/.test(await reason.promise.finally(() => timer.cancel()));
}

/** A stopped agent's Node stays Ready for a time, so its kubelet must respond too. */
async function findRunningOldNode(
  platform: Platform,
  servers: readonly Address[],
  ignored: readonly string[],
): Promise<Node | undefined> {
  const { items = [] } = mapOf(await fetchFromAny(platform, servers, '/api/v1/nodes'));
  const old = (items as readonly Node[]).filter(
    (node) => !ignored.includes(node.metadata.name) && oldAgentReleaseOf(node) !== undefined,
  );
  const running = new Set<Node>();
  await inParallel(old, probedNodesMax, async (node) => {
    if (running.size > 0) return;
    const path = `/api/v1/nodes/${node.metadata.name}/proxy/healthz`;
    const response = await tryHttpGet(platform, servers[0]!, path, { tls: 'mutual', timeoutMillis });
    if (response?.status === 200) running.add(node);
  });
  return old.find((node) => running.has(node));
}

async function fetchFromAny(platform: Platform, servers: readonly Address[], path: string): Promise<unknown> {
  for (const server of servers) {
    const found = await fetchJson(platform, server, path);
    if (found !== undefined) return found;
  }
  return undefined;
}

async function fetchJson(platform: Platform, server: Address, path: string): Promise<unknown> {
  const response = await tryHttpGet(platform, server, path, { tls: 'mutual', timeoutMillis });
  return response?.status === 200 ? JSON.parse(response.text) : undefined;
}
