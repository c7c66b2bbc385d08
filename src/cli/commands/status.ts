import { existsSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';

import type { Command } from 'commander';

import { isNodeReady } from '../../api/nodes/node-state.ts';
import { ApiError } from '../../api/meta/status.ts';
import { storeMembers } from '../../api/meta/store-members.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import type { ResourceRef } from '../../client/api-client.ts';
import { tunnelStatusPath } from '../../apiserver/kubelets/kubelet-client.ts';
import type { TunnelStatus } from '../../apiserver/kubelets/kubelet-client.ts';
import { compareStrings } from '../../base/order.ts';
import { createApiClient } from '../../client/http-api-client.ts';
import { keyOf } from '../../client/informer.ts';
import * as resources from '../../client/resources.ts';
import { countLooks, needsSomebody, whatKeeps } from '../../console/looks.ts';
import { daemonSetRollout, deploymentRollout, statefulSetRollout } from '../../console/rollout.ts';
import { addressOf } from '../../etcd/membership/cluster.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Address } from '../../platform/network.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import { isProcessAlive } from '../../platform/os/process-stat.ts';
import type { Platform } from '../../platform/platform.ts';
import { formatAddress } from '../../host/address.ts';
import { loadCertificate } from '../../host/pki/certificates.ts';
import { UserError } from '../../base/user-error.ts';
import { readKeptPlan } from '../../host/supervisor/cluster-files.ts';
import { readConfig, readTextIfThere } from '../../host/files/config-file.ts';
import { serverConfigSchema } from '../../host/files/config-schemas.ts';
import { tryHttpGet } from '../../host/http-get.ts';
import { administrator, askServer } from './administrator.ts';
import { membersPath, type ListedMember } from '../../cluster/join/join-service.ts';
import { defaultDataDirectory } from '../../host/machine-address.ts';
import { readServerConfig } from '../../host/server/open-server.ts';
import { askStore } from '../../host/store/store-members.ts';
import { statusText, type ClusterStatus, type ServerStatus, type Work } from '../output/status-text.ts';

/** The servers may have to knock at their nodes first. */
const tunnelsMillisMax = 3_000;

/** `drydock status`: a cluster at a glance: who leads the store, how far each server is, what runs, and what keeps the rest. */
export function addStatusCommand(program: Command): void {
  program
    .command('status')
    .description('show a cluster: its servers and who leads, nodes, rollouts, and pods that wait')
    .option(
      '--data-dir <dir>',
      'the data directory of `drydock up` (default .drydock, or the server of this host)',
    )
    .option('--kubeconfig <file>', 'another cluster of several hosts')
    .option('--leader-pid', "print only the process id of the leader's server")
    .option('--json', 'print JSON')
    .action(async (options: StatusOptions) => {
      const { dataDir = '.drydock' } = options;
      const { platform, places } = await findServers(options);
      const servers = await askServers(platform, places);
      if (servers.every(({ role }) => role === 'silent')) throw new UserError(silence(dataDir, servers));
      if (options.leaderPid === true) {
        const leader = servers.find(({ role }) => role === 'leader');
        if (leader?.pid === undefined)
          throw new UserError(
            `no server of ${dataDir} says that it leads: ask again when a majority of its servers is up`,
          );
        process.stdout.write(`${leader.pid}\n`);
        return;
      }
      const work = await askWork(platform, places);
      const status: ClusterStatus = { servers, ...(work !== undefined && { work }) };
      process.stdout.write(
        `${options.json === true ? JSON.stringify(status, null, 2) : statusText(status)}\n`,
      );
    });
}

interface StatusOptions {
  readonly dataDir?: string;
  readonly kubeconfig?: string;
  readonly leaderPid?: boolean;
  readonly json?: boolean;
}

/** A server, and on its own machine the folder in which it says which process it is. */
interface Place {
  readonly name: string;
  readonly apiListen: Address;
  readonly folder: string | undefined;
}

/** The servers of a cluster, and somebody who may ask them. */
interface Servers {
  readonly platform: Platform;
  readonly places: readonly Place[];
}

/** Of `drydock up` where there is one, else of the hosts' cluster that this host or the kubeconfig belongs to. */
async function findServers(options: StatusOptions): Promise<Servers> {
  const { dataDir, kubeconfig } = options;
  const isNamed = dataDir !== undefined || existsSync(join('.drydock', 'cluster.json'));
  if (kubeconfig === undefined && isNamed) return ofThisMachine(resolve(dataDir ?? '.drydock'));
  const directory = defaultDataDirectory('server');
  const own = readServerConfig(directory);
  if (kubeconfig === undefined && own === undefined) return ofThisMachine(resolve('.drydock'));
  const asker = administrator(kubeconfig === undefined ? {} : { kubeconfig });
  const members = (await askServer(asker, 'GET', membersPath)) as readonly ListedMember[];
  const places = members.map(({ name, peerUrl }) => {
    const { host } = addressOf(peerUrl) ?? asker.server;
    const folder = name === own?.name ? directory : undefined;
    return { name, apiListen: { host, port: asker.server.port }, folder };
  });
  return { platform: asker.platform, places };
}

async function ofThisMachine(directory: string): Promise<Servers> {
  const plan = readKeptPlan(directory);
  if (plan === undefined) {
    throw new UserError(
      `${relative(process.cwd(), directory)} holds no cluster: start one with \`drydock up\`, or name its --data-dir`,
    );
  }
  const platform = createOsPlatform({
    hostname: 'drydock-status',
    tls: await loadCertificate('kubernetes-admin', join(directory, 'pki', 'admin')),
  });
  const places = Array.from({ length: plan.servers }, (_, i) => {
    const folder = join(directory, `server-${i + 1}`);
    const remedy = 'run `drydock up` or `drydock init` again, which writes it anew';
    const file = join(folder, 'server.json');
    const config = readConfig(file, serverConfigSchema, remedy);
    if (config === undefined) throw new UserError(`${file} does not exist: ${remedy}`);
    return { name: config.name, apiListen: config.apiListen, folder };
  });
  return { platform, places };
}

async function askServers(platform: Platform, places: readonly Place[]): Promise<readonly ServerStatus[]> {
  const answers = await Promise.all(
    places.map(async ({ name, apiListen }) => ({
      name,
      address: formatAddress(apiListen),
      status: await askStore(platform, apiListen),
    })),
  );
  return Promise.all(
    storeMembers(answers).map(async (member, i) => {
      const { folder } = places[i]!;
      const pid = folder === undefined ? 0 : Number(readTextIfThere(join(folder, 'pid')));
      // A server that was killed leaves its process id behind.
      return { ...member, pid: pid > 0 && (await isProcessAlive(pid, '')) ? pid : undefined };
    }),
  );
}

/** undefined when no server answers: without a majority of them nobody does. */
async function askWork(platform: Platform, places: readonly Place[]): Promise<Work | undefined> {
  const client = createApiClient(platform, {
    servers: places.map(({ apiListen }) => apiListen),
    tls: 'mutual',
    userAgent: 'drydock-status',
    requestTimeoutMillis: 3000,
  });
  const all = async <T extends ApiObject>(ref: ResourceRef<T>): Promise<readonly T[]> =>
    (await client.resource(ref).list()).items;
  try {
    const [tunnelled, nodes, pods, deployments, statefulSets, daemonSets] = await Promise.all([
      askTunnelled(platform, places),
      all(resources.nodes),
      all(resources.pods),
      all(resources.deployments),
      all(resources.statefulSets),
      all(resources.daemonSets),
    ]);
    const rollouts = [
      ...deployments.map(deploymentRollout),
      ...statefulSets.map(statefulSetRollout),
      ...daemonSets.map(daemonSetRollout),
    ];
    return {
      nodesReady: nodes.filter(isNodeReady).length,
      nodeCount: nodes.length,
      tunnelled,
      pods: countLooks(pods),
      rollouts: rollouts.filter(({ state }) => state !== 'done'),
      needing: pods.filter(needsSomebody).map((pod) => ({ pod: keyOf(pod), why: whatKeeps(pod) })),
    };
  } catch (error) {
    if (!(error instanceof ApiError) && !(error instanceof NetworkError)) throw error;
    return undefined;
  }
}

/** Who does not answer in time knows of none. */
async function askTunnelled(platform: Platform, places: readonly Place[]): Promise<readonly string[]> {
  const options = { tls: 'mutual', timeoutMillis: tunnelsMillisMax } as const;
  const answers = await Promise.all(
    places.map(({ apiListen }) => tryHttpGet(platform, apiListen, tunnelStatusPath, options)),
  );
  const tunnels = answers.flatMap((answer) =>
    answer?.status === 200 ? (JSON.parse(answer.text) as readonly TunnelStatus[]) : [],
  );
  const needed = tunnels.filter(({ isNeeded }) => isNeeded).map(({ node }) => node);
  return [...new Set(needed)].toSorted(compareStrings);
}

/** Why nothing can be shown, when no server answers. */
function silence(dataDirectory: string, statuses: readonly ServerStatus[]): string {
  const alive = statuses.filter(({ pid }) => pid !== undefined);
  if (alive.length === 0) {
    return `no server of ${dataDirectory} runs: start the cluster with \`drydock up --data-dir ${dataDirectory}\``;
  }
  const processes = alive.map(({ name, pid }) => `${name} (process ${pid})`).join(', ');
  return `no server of ${dataDirectory} answers, though ${processes} ${alive.length === 1 ? 'runs' : 'run'}: look into ${join(dataDirectory, 'logs')}`;
}
