/** Reads what a stopped server's directory records about its cluster. */

import { join } from 'node:path';

import { storeDirectory } from '../../cluster/backup/replace-data.ts';
import { DurableLog } from '../../etcd/storage/durable-log.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import { isEnvironmentError } from '../environment-error.ts';
import { readApiAccess } from '../server/api-access/api-access.ts';
import type { ServerConfig } from '../supervisor/cluster-plan.ts';
import type { RecordedCluster } from './restore-target.ts';

/**
 * The store has the exact membership, but a restore must also work if the store is damaged. So the servers come from
 * the cached names of the API, which lack the peer ports. `saved` supplies the port of a server that joined later.
 */
export async function readRecordedCluster(
  directory: string,
  config: ServerConfig,
  saved: RecordedCluster,
): Promise<RecordedCluster> {
  const { members, entries } = readApiAccess(directory, config);
  const portOf = (name: string): number | undefined =>
    [...config.members, ...saved.voters].find((server) => server.name === name)?.peerAddress.port;
  return {
    id: await readClusterId(directory),
    voters: members.map(({ name, host }) => ({
      name,
      peerAddress: { host, port: portOf(name) ?? config.members[0]!.peerAddress.port },
    })),
    entries,
    copyOf: config.copyOf,
  };
}

/** Returns the cluster ID of the store in `directory`, or undefined if the store is missing or damaged. */
async function readClusterId(directory: string): Promise<string | undefined> {
  try {
    const platform = createOsPlatform({ hostname: 'restore' });
    return (await DurableLog.readIdentity(platform, join(directory, storeDirectory)))?.clusterId;
  } catch (error) {
    if (isEnvironmentError(error)) return undefined;
    throw error;
  }
}
