import { join } from 'node:path';

import type { Command } from 'commander';

import { UserError } from '../../base/user-error.ts';
import { queryBackups } from '../../host/admin/backup-status.ts';
import { findClusterProblems } from '../../host/admin/cluster-problems.ts';
import { evictionProblems } from '../../host/admin/eviction-delay.ts';
import type { Finding } from '../../host/admin/finding.ts';
import { lostHost } from '../../host/admin/lost-hosts.ts';
import { findLocalProblems, throwWithLocalProblems } from '../../host/admin/local-problems.ts';
import { addAdministratorOption } from '../flags/administrator-option.ts';
import { statusText } from '../output/status-text.ts';
import {
  queryWorkloads,
  findServers,
  hasFailed,
  type ClusterLocation,
  type ClusterStatus,
  type ServerStatus,
} from '../../host/admin/cluster-status.ts';
import { selectKubeconfig } from '../../host/kubeconfig/select-cluster.ts';

/** Adds `drydock status`, which summarizes a cluster's store members, nodes, rollouts and blocked pods. */
export function addStatusCommand(program: Command): void {
  addAdministratorOption(program.command('status'))
    .description(
      'show the status of a cluster: servers, nodes, rollouts, blocked pods and problems; exit with status 1 if the API is unavailable or a problem is more than a warning',
    )
    .option('--data-dir <dir>', 'data directory of a local cluster')
    .option('--leader-pid', 'print only the PID of the server that is the store leader')
    .option('--json', 'print JSON')
    .action(async (options: StatusOptions) => {
      const dataDir = selectKubeconfig(options)?.localCluster ?? '.drydock';
      const local = await findLocalProblems(options);
      const cluster = await findServers(options).catch((error: unknown) =>
        throwWithLocalProblems(error, local),
      );
      const { platform, servers, locations, admin, lostQuorum } = cluster;
      const isSilent = servers.every(({ role }) => role === 'silent');
      const failure =
        cluster.failure ?? (isSilent ? new UserError(noResponseMessage(dataDir, servers)) : undefined);
      if (options.leaderPid === true) {
        if (failure !== undefined) throw failure;
        const leader = servers.find(({ role }) => role === 'leader');
        if (leader?.pid === undefined)
          throw new UserError(
            `no server of ${dataDir} is the leader: retry when a majority of the servers is running`,
          );
        process.stdout.write(`${leader.pid}\n`);
        return;
      }
      const reached = isSilent ? [] : locations.map(({ apiListen }) => apiListen);
      const hostProblems = findClusterProblems(cluster, local);
      const [workloads, snapshots, found] = await Promise.all([
        queryWorkloads(cluster, hostProblems),
        admin && queryBackups(platform, reached),
        hostProblems,
      ]);
      const problems = workloads.ok
        ? [...evictionProblems(workloads.value.work.eviction), ...found, ...workloads.value.problems]
        : [...found];
      problems.sort((a, b) => Number(isUrgent(b)) - Number(isUrgent(a)));
      // Unless a problem explains why the servers cannot be queried, the error itself is more useful.
      if (failure !== undefined && problems.every(({ what }) => what === 'server' || what === 'API'))
        throw failure;
      const status: ClusterStatus = {
        servers,
        ...(workloads.ok ? { work: workloads.value.work } : { unavailable: workloads.error }),
        ...(lostQuorum !== undefined && { lostQuorum }),
        ...(snapshots !== undefined && { snapshots }),
        problems,
      };
      if (failure !== undefined || hasFailed(status)) process.exitCode = 1;
      process.stdout.write(
        `${options.json === true ? JSON.stringify(status, null, 2) : statusText(status)}\n`,
      );
    });
}

/** A lost host or a runaway pod causes many other warnings, which must not push its remedy out of the printed list. */
function isUrgent({ verdict, what }: Finding): boolean {
  return verdict === 'failed' || [lostHost, 'disk usage', 'PID usage', 'eviction'].includes(what);
}

interface StatusOptions extends ClusterLocation {
  readonly leaderPid?: boolean;
  readonly json?: boolean;
}

/** Returns the error message for a cluster in which no server responds. */
function noResponseMessage(dataDirectory: string, statuses: readonly ServerStatus[]): string {
  const alive = statuses.filter(({ pid }) => pid !== undefined);
  if (alive.length === 0) {
    return `no server of ${dataDirectory} is running: start the cluster with \`drydock local start --data-dir ${dataDirectory}\``;
  }
  const processes = alive.map(({ name, pid }) => `${name} (PID ${pid})`).join(', ');
  return `no server of ${dataDirectory} responds, although ${processes} ${alive.length === 1 ? 'is' : 'are'} running: see the logs in ${join(dataDirectory, 'logs')}`;
}
