import { join } from 'node:path';

import type { Command } from 'commander';

import { UserError } from '../../base/user-error.ts';
import { queryBackups } from '../../host/admin/backup-status.ts';
import { addAdministratorOption, localKubeconfigHelp } from '../flags/administrator-option.ts';
import { statusText } from '../output/status-text.ts';
import {
  queryServers,
  queryThroughKubeconfig,
  queryWorkloads,
  findServers,
  type ClusterLocation,
  type ClusterStatus,
  type ServerStatus,
} from '../../host/admin/cluster-status.ts';

/** Adds `drydock status`, which summarizes a cluster's store members, nodes, rollouts and blocked pods. */
export function addStatusCommand(program: Command): void {
  addAdministratorOption(
    program.command('status'),
    `administrator kubeconfig of the cluster ${localKubeconfigHelp}`,
  )
    .description('show the status of a cluster: servers, store leader, nodes, rollouts and blocked pods')
    .option('--data-dir <dir>', 'data directory of `drydock up` (default: .drydock)')
    .option('--leader-pid', 'print only the PID of the server that is the store leader')
    .option('--json', 'print JSON')
    .action(async (options: StatusOptions) => {
      const { dataDir = '.drydock' } = options;
      const { platform, locations, admin, lostQuorum } = await findServers(options);
      const direct = await queryServers(platform, locations);
      // Servers that share a host, as under `drydock up`, have ports that the list of members does not reveal.
      const shareHost = new Set(locations.map(({ apiListen }) => apiListen.host)).size < locations.length;
      const isUnreachable = shareHost || direct.every(({ role }) => role === 'silent');
      const indirect = admin !== undefined && isUnreachable ? await queryThroughKubeconfig(admin) : undefined;
      const servers = indirect?.servers ?? direct;
      if (servers.every(({ role }) => role === 'silent'))
        throw new UserError(noResponseMessage(dataDir, servers));
      if (options.leaderPid === true) {
        const leader = servers.find(({ role }) => role === 'leader');
        if (leader?.pid === undefined)
          throw new UserError(
            `no server of ${dataDir} is the leader: retry when a majority of the servers is running`,
          );
        process.stdout.write(`${leader.pid}\n`);
        return;
      }
      const reached = indirect === undefined ? locations.map(({ apiListen }) => apiListen) : [admin!.server];
      const [work, snapshots] = await Promise.all([
        indirect === undefined && lostQuorum === undefined
          ? queryWorkloads(platform, locations)
          : indirect?.work,
        admin && queryBackups(platform, reached),
      ]);
      const status: ClusterStatus = {
        servers,
        ...(work !== undefined && { work }),
        ...(lostQuorum !== undefined && { lostQuorum }),
        ...(snapshots !== undefined && { snapshots }),
      };
      if (lostQuorum !== undefined) process.exitCode = 1;
      process.stdout.write(
        `${options.json === true ? JSON.stringify(status, null, 2) : statusText(status)}\n`,
      );
    });
}

interface StatusOptions extends ClusterLocation {
  readonly leaderPid?: boolean;
  readonly json?: boolean;
}

/** Returns the error message for a cluster in which no server responds. */
function noResponseMessage(dataDirectory: string, statuses: readonly ServerStatus[]): string {
  const alive = statuses.filter(({ pid }) => pid !== undefined);
  if (alive.length === 0) {
    return `no server of ${dataDirectory} is running: start the cluster with \`drydock up --data-dir ${dataDirectory}\``;
  }
  const processes = alive.map(({ name, pid }) => `${name} (PID ${pid})`).join(', ');
  return `no server of ${dataDirectory} responds, although ${processes} ${alive.length === 1 ? 'is' : 'are'} running: see the logs in ${join(dataDirectory, 'logs')}`;
}
