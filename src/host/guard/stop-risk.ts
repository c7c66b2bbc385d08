/** Decides whether this host's server may be stopped for a restart. */

import { join } from 'node:path';

import { UserError } from '../../base/user-error.ts';
import { tryHttpGet } from '../../client/http-get.ts';
import { guardStep, type Risk } from '../../cluster/guard/guard.ts';
import { ConsoleLogger } from '../../platform/os/console-logger.ts';
import { connectToThisHost } from '../admin/administrator.ts';
import { findQuorumRisk } from '../admin/quorum-check.ts';
import { quorumPath } from '../backup/backup-api.ts';
import { isEnvironmentError } from '../environment-error.ts';
import { readApiAccess, serversOf } from '../server/api-access/api-access.ts';
import { kubeconfigFile } from '../server/server-files.ts';
import { isReplacedStore } from '../store/replaced-store.ts';
import type { ServerConfig } from '../supervisor/cluster-plan.ts';
import { readServerConfig } from '../server/server-config.ts';

const timeoutMillis = 2000;

/** Returns if the server in `directory` may be stopped, or if there is none. @throws UserError */
export async function guardStop(action: string, directory: string, isForced: boolean): Promise<void> {
  guardStep({ action, isForced, logger: new ConsoleLogger() }, await findStopRisk(directory));
}

/** A server that is stopped already is checked too, because the others may need it to regain their quorum. */
export async function findStopRisk(directory: string): Promise<Risk | undefined> {
  if (isReplacedStore(join(directory, 'etcd'))) return undefined;
  const remedy = 'Repair the servers that `drydock status` names';
  try {
    const config = readServerConfig(directory);
    const cause = config && (await queryCluster(directory, config));
    return cause === undefined ? undefined : { cause, remedy };
  } catch (error) {
    if (!(error instanceof UserError || isEnvironmentError(error))) throw error;
    return {
      cause: `it is unknown whether the quorum needs this server (${error.message})`,
      remedy,
    };
  }
}

/** @throws UserError, NetworkError or DiskError if the result is unknown */
async function queryCluster(directory: string, config: ServerConfig): Promise<string | undefined> {
  const kubeconfig = join(directory, kubeconfigFile);
  try {
    return await findQuorumRisk(config.name, kubeconfig);
  } catch (error) {
    if (!(error instanceof UserError || isEnvironmentError(error))) throw error;
    const [, ...others] = serversOf(readApiAccess(directory, config), config);
    if (others.length < 2) return undefined;
    const { serverPlatform } = connectToThisHost({ kubeconfig });
    const responses = await Promise.all(
      others.map(({ apiListen }) =>
        tryHttpGet(serverPlatform, apiListen, quorumPath, { tls: 'mutual', timeoutMillis }),
      ),
    );
    // The removal of a server revokes its certificates.
    if (responses.some((response) => response?.status === 401)) return undefined;
    throw error;
  }
}
