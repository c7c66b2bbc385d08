import { join, relative, resolve } from 'node:path';

import { isNodeReady, isNodeSuspect } from '../../api/nodes/node-state.ts';
import { ApiError } from '../../api/meta/status.ts';
import { type StoreMember, storeMembers } from '../../api/meta/store-members.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import type { ResourceRef } from '../../client/api-client.ts';
import { tunnelStatusPath } from '../../apiserver/kubelets/kubelet-client.ts';
import type { TunnelStatus } from '../../apiserver/kubelets/kubelet-client.ts';
import { compareStrings } from '../../base/order.ts';
import { err, ok, type Result } from '../../base/result.ts';
import { createApiClient } from '../../client/http-api-client.ts';
import { keyOf } from '../../client/informer.ts';
import * as resources from '../../client/resources.ts';
import { type PodState, countPodStates, needsAttention } from '../../diagnosis/pod-states.ts';
import {
  type Rollout,
  daemonSetRollout,
  deploymentRollout,
  statefulSetRollout,
} from '../../diagnosis/rollout.ts';
import { findLostQuorum, quorumLossText, type LostQuorum } from '../../diagnosis/quorum.ts';
import { addressOf } from '../../etcd/membership/cluster.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Address } from '../../platform/network.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import { isProcessAlive } from '../../platform/os/process/process-stat.ts';
import type { Platform } from '../../platform/platform.ts';
import { formatAddress } from '../../cluster/address.ts';
import { loadCertificate } from '../pki/certificates.ts';
import { UserError } from '../../base/user-error.ts';
import { readSavedPlan } from '../supervisor/cluster-files.ts';
import { apiAddressesOf } from '../supervisor/cluster-plan.ts';
import { requestControl } from '../supervisor/control.ts';
import { readTextIfExists } from '../files/config-file.ts';
import { readConfig } from '../files/read-config.ts';
import { serverConfigSchema } from '../files/config-schemas.ts';
import { tryHttpGet } from '../../client/http-get.ts';
import { connectCommand } from '../api-connection.ts';
import { requestJson, type Administrator } from './administrator.ts';
import type { BackupStatus } from '../backup/backup-api.ts';
import { queryMembership } from './backup-status.ts';
import { defaultDataDirectory } from '../machine-address.ts';
import { fetchMemberStatus } from '../../cluster/server/member-status.ts';
import { loadKubeconfig } from '../files/kubeconfig-file.ts';
import { addressOfUrl } from '../kubeconfig/cluster-transport.ts';
import { queryEviction, type EvictionStatus } from './eviction-delay.ts';
import { printable, type Finding } from './finding.ts';
import { checkDirectoryVersion } from '../files/directory-format.ts';
import { examineObjects } from './examine-objects.ts';
import { selectKubeconfig, type ClusterFlags } from '../kubeconfig/select-cluster.ts';
import { readServerConfig } from '../server/server-config.ts';

/** Timeout for the tunnel status request. A server may first have to probe its nodes. */
const tunnelsMillisMax = 3_000;

export interface ServerStatus extends StoreMember {
  /** The server's PID. Undefined if the process has exited or runs on another host. */
  readonly pid: number | undefined;
}

/** It has either the nodes and workloads, or the reason why the API is unavailable. */
export type ClusterStatus = {
  readonly servers: readonly ServerStatus[];
  readonly lostQuorum?: LostQuorum;
  /** Absent for the cluster of `drydock up`. */
  readonly snapshots?: readonly BackupStatus[];
  readonly problems: readonly Finding[];
} & ({ readonly work: WorkloadSummary } | { readonly unavailable: string });

/** Reports whether `drydock status` exits with 1. */
export function hasFailed(status: ClusterStatus): boolean {
  return 'unavailable' in status || status.problems.some(({ verdict }) => verdict === 'failed');
}

/** Summary of the nodes and workloads. The field names appear in `drydock status --json`. */
interface WorkloadSummary {
  readonly nodesReady: number;
  readonly nodeCount: number;
  /** The Ready nodes whose heartbeats have stopped. The states of their pods may be outdated. */
  readonly suspect: readonly string[];
  /** The number of nodes at each isolation level, or with containerd. */
  readonly isolation: Readonly<Record<string, number>>;
  /** Nodes whose kubelet at least one server can reach only through the agent's tunnel. */
  readonly tunnelled: readonly string[];
  readonly pods: Readonly<Record<PodState, number>>;
  /** The unfinished pods whose node has stopped reporting. Their state is unknown, so `pods` omits them. */
  readonly podsOnLostNodes: number;
  readonly eviction: EvictionStatus | undefined;
  /** Rollouts that are not complete. */
  readonly rollouts: readonly Rollout[];
  /** Pods that need an operator's attention, with the reason. */
  readonly needing: readonly { readonly pod: string; readonly why: string }[];
}

/** Selects the cluster to query. */
export type ClusterLocation = ClusterFlags;

/**
 * A server to query. `directory` is its data directory, which holds the PID file, if the server is on this
 * host.
 */
interface ServerLocation {
  readonly name: string;
  readonly apiListen: Address;
  readonly directory: string | undefined;
}

/** The servers of a cluster, and a Platform with credentials for them. */
export interface Servers {
  readonly platform: Platform;
  readonly servers: readonly ServerStatus[];
  /** Where this host can query servers. */
  readonly locations: readonly ServerLocation[];
  /** Why the members could not be listed. The servers are then those of the kubeconfig. */
  readonly failure?: Error;
  /** The kubeconfig's certificate as PEM, which may be the cause of `failure`. */
  readonly clientCertificate?: string;
  /** The connection of the kubeconfig, unless the cluster is that of `drydock up`. */
  readonly admin?: Administrator;
  readonly lostQuorum?: LostQuorum;
}

/**
 * Finds the servers of the `drydock up` cluster if there is one. Otherwise, finds those of the multi-host
 * cluster that the kubeconfig or this host's server belongs to.
 */
export async function findServers(options: ClusterLocation): Promise<Servers> {
  const selection = selectKubeconfig(options);
  if (selection === undefined || selection.localCluster !== undefined)
    return findLocalServers(resolve(selection?.localCluster ?? '.drydock'));
  const admin = connectCommand(selection, 'drydock');
  const platform = admin.serverPlatform;
  try {
    return { platform, admin, ...(await findMembers(admin)) };
  } catch (failure) {
    if (!(failure instanceof UserError || failure instanceof NetworkError)) throw failure;
    const { server, otherServers, client } = loadKubeconfig(selection);
    const found = await Promise.all(
      [server, ...otherServers].map((url) => identifyServer(platform, addressOfUrl(url))),
    );
    // The holder of the virtual IP has two addresses.
    const locations = [...new Map(found.map((location) => [location.name, location])).values()];
    const servers = await queryServers(platform, locations);
    return { platform, admin, locations, servers, failure, clientCertificate: client.cert };
  }
}

async function findMembers(
  admin: Administrator,
): Promise<Pick<Servers, 'servers' | 'locations' | 'lostQuorum'>> {
  const serverDirectory = defaultDataDirectory('server');
  const localServer = readServerConfig(serverDirectory);
  const { members, ...quorum } = await queryMembership(admin);
  const locations = members.map(({ name, peerUrl }) => {
    const { host } = addressOf(peerUrl) ?? admin.server;
    const directory = name === localServer?.name ? serverDirectory : undefined;
    return { name, apiListen: { host, port: admin.server.port }, directory };
  });
  const servers = await queryServers(admin.serverPlatform, locations);
  // Servers that share a host, as under `drydock up`, have ports that the list of members does not reveal.
  const shareHost = new Set(locations.map(({ apiListen }) => apiListen.host)).size < locations.length;
  const isDirect = !shareHost && servers.some(({ role }) => role !== 'silent');
  return {
    ...(isDirect ? { servers, locations } : await queryThroughKubeconfig(admin, shareHost)),
    ...quorum,
  };
}

/**
 * Returns the servers as the kubeconfig's server sees them, for a client that cannot reach the servers' own
 * addresses, as behind a load balancer or a forwarded port.
 */
async function queryThroughKubeconfig(
  admin: Administrator,
  shareHost: boolean,
): Promise<Pick<Servers, 'servers' | 'locations'>> {
  const members = (await requestJson(admin, 'GET', '/debug/store/members')) as readonly StoreMember[];
  const isDirect = shareHost && members.some(({ address }) => address === formatAddress(admin.server));
  const locations = isDirect
    ? members.map(({ name, address }) => {
        return { name, apiListen: addressOfUrl(new URL(`https://${address}`)), directory: undefined };
      })
    : [await identifyServer(admin.serverPlatform, admin.server)];
  return { servers: members.map((member) => ({ ...member, pid: undefined })), locations };
}

async function identifyServer(platform: Platform, apiListen: Address): Promise<ServerLocation> {
  const status = await fetchMemberStatus(platform, apiListen);
  return { name: status?.name ?? formatAddress(apiListen), apiListen, directory: undefined };
}

async function findLocalServers(dataDirectory: string): Promise<Servers> {
  const plan = readSavedPlan(dataDirectory);
  if (plan === undefined) {
    throw new UserError(
      `no cluster found in ${relative(process.cwd(), dataDirectory)}: start one with \`drydock local run\`, or specify --data-dir`,
    );
  }
  const platform = createOsPlatform({
    hostname: 'drydock-status',
    tls: loadCertificate('kubernetes-admin', join(dataDirectory, 'pki', 'admin')),
  });
  if (plan.namespaces !== undefined) {
    // The servers' own addresses and PID files are those of their namespaces.
    const locations = apiAddressesOf(plan).servers.map((server) => ({ ...server, directory: undefined }));
    const [servers, running] = await Promise.all([
      queryServers(platform, locations),
      requestControl(dataDirectory),
    ]);
    const pidOf = (server: string): number | undefined =>
      running?.nodes.find(({ name }) => name === server)?.pid;
    return {
      platform,
      locations,
      servers: servers.map((server) => ({ ...server, pid: pidOf(server.name) })),
    };
  }
  const locations = Array.from({ length: plan.servers }, (_, i) => {
    const directory = join(dataDirectory, `server-${i + 1}`);
    const remedy = 'run `drydock up` or `drydock init` again to regenerate it';
    const file = join(directory, 'server.json');
    checkDirectoryVersion('server', directory);
    const config = readConfig(file, serverConfigSchema, remedy);
    if (config === undefined) throw new UserError(`${file} does not exist: ${remedy}`);
    return { name: config.name, apiListen: config.apiListen, directory };
  });
  return { platform, locations, servers: await queryServers(platform, locations) };
}

async function queryServers(
  platform: Platform,
  locations: readonly ServerLocation[],
): Promise<readonly ServerStatus[]> {
  const responses = await Promise.all(
    locations.map(async ({ name, apiListen }) => ({
      name,
      address: formatAddress(apiListen),
      status: await fetchMemberStatus(platform, apiListen),
    })),
  );
  return storeMembers(responses).map((member, i) => {
    const { directory } = locations[i]!;
    const pid = directory === undefined ? 0 : Number(readTextIfExists(join(directory, 'pid')));
    // A killed server leaves a stale PID file.
    return { ...member, pid: pid > 0 && isProcessAlive(pid, '') ? pid : undefined };
  });
}

/** Summarizes nodes and workloads, and finds the problems of objects. The error is why the API is unavailable. */
export async function queryWorkloads(
  { platform, locations, servers, lostQuorum }: Servers,
  hostQueries: Promise<unknown>,
): Promise<Result<{ readonly work: WorkloadSummary; readonly problems: readonly Finding[] }, string>> {
  if (lostQuorum !== undefined) return err(quorumLossText(lostQuorum));
  if (servers.every(({ role }) => role === 'silent')) return err('no server responds');
  const isSilent = ({ name }: ServerLocation): boolean =>
    servers.some((each) => each.name === name && each.role === 'silent');
  const client = createApiClient(platform, {
    servers: locations
      .toSorted((a, b) => Number(isSilent(a)) - Number(isSilent(b)))
      .map(({ apiListen }) => apiListen),
    tls: 'mutual',
    userAgent: 'drydock-status',
    requestTimeoutMillis: 3000,
  });
  const listAll = async <T extends ApiObject>(ref: ResourceRef<T>): Promise<readonly T[]> =>
    (await client.resource(ref).list()).items;
  try {
    const [tunnelled, nodes, pods, deployments, statefulSets, daemonSets, eviction] = await Promise.all([
      queryTunnelledNodes(platform, locations),
      listAll(resources.nodes),
      listAll(resources.pods),
      listAll(resources.deployments),
      listAll(resources.statefulSets),
      listAll(resources.daemonSets),
      queryEviction(client),
    ]);
    const rollouts = [
      ...deployments.map(deploymentRollout),
      ...statefulSets.map(statefulSetRollout),
      ...daemonSets.map(daemonSetRollout),
    ];
    const levels = nodes.map(({ metadata }) => metadata.labels?.['drydock.dev/isolation'] ?? 'unknown');
    const ready = nodes.filter(isNodeReady);
    const live = new Set(ready.filter((node) => !isNodeSuspect(node)).map(keyOf));
    // The many requests for objects must not make the queries of the hosts time out.
    await hostQueries;
    const { problems, causes } = await examineObjects(client, nodes, pods);
    const { stranded } = causes;
    const work = {
      nodesReady: ready.length,
      nodeCount: nodes.length,
      suspect: ready.filter(isNodeSuspect).map(keyOf),
      isolation: Object.fromEntries(
        [...new Set(levels)]
          .toSorted()
          .map((level) => [level, levels.filter((each) => each === level).length]),
      ),
      // A server also tries the tunnel of a host that is down.
      tunnelled: tunnelled.filter((name) => live.has(name)),
      pods: countPodStates(pods.filter((pod) => !stranded.has(pod))),
      podsOnLostNodes: stranded.size,
      eviction,
      rollouts: rollouts.filter(({ state }) => state !== 'done').map((each) => causes.explainRollout(each)),
      needing: pods
        .filter(needsAttention)
        .map((pod) => ({ pod: keyOf(pod), why: printable(causes.ofPod(pod)) })),
    };
    return ok({ work, problems });
  } catch (error) {
    if (!(error instanceof ApiError) && !(error instanceof NetworkError)) throw error;
    // Only the servers of a real cluster report their quorum.
    const lost = findLostQuorum(servers);
    return err(lost === undefined ? printable(`its requests fail: ${error.message}`) : quorumLossText(lost));
  }
}

/** Returns the nodes that depend on a tunnel. Servers that do not respond in time are ignored. */
async function queryTunnelledNodes(
  platform: Platform,
  locations: readonly ServerLocation[],
): Promise<readonly string[]> {
  const options = { tls: 'mutual', timeoutMillis: tunnelsMillisMax } as const;
  const responses = await Promise.all(
    locations.map(({ apiListen }) => tryHttpGet(platform, apiListen, tunnelStatusPath, options)),
  );
  const tunnels = responses.flatMap((response) =>
    response?.status === 200 ? (JSON.parse(response.text) as readonly TunnelStatus[]) : [],
  );
  const needed = tunnels.filter(({ isNeeded }) => isNeeded).map(({ node }) => node);
  return [...new Set(needed)].toSorted(compareStrings);
}
