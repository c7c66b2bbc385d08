/** Reads what a stopped server's directory records about its cluster. */

import { join } from 'node:path';

import { readLoggedMembers } from '../../cluster/backup/logged-members.ts';
import { storeDirectory } from '../../cluster/backup/replace-data.ts';
import { knownServerOf } from '../../cluster/guard/replacement-risk.ts';
import { DurableLog } from '../../etcd/storage/durable-log.ts';
import type { Address } from '../../platform/network.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import { isEnvironmentError } from '../environment-error.ts';
import { readApiAccess } from '../server/api-access/api-access.ts';
import { isReplacedStore } from '../store/replaced-store.ts';
import type { ServerConfig } from '../supervisor/cluster-plan.ts';
import type { OwnCluster, RecordedCluster } from './restore-target.ts';

/**
 * A restore must also work if the store is damaged. So the servers come from the log if it is readable, and from the
 * cached names of the API, which lack the peer ports. `saved` supplies the port of a server that joined later.
 */
export async function readRecordedCluster(
  directory: string,
  config: ServerConfig,
  saved: RecordedCluster,
): Promise<OwnCluster> {
  const store = join(directory, storeDirectory);
  const platform = createOsPlatform({ hostname: 'restore' });
  const identity = await unlessDamaged(DurableLog.readIdentity(platform, store));
  const logged = identity && (await unlessDamaged(readLoggedMembers(platform.disk, store)));
  const added = logged?.added.flatMap(knownServerOf) ?? [];
  const { members, entries } = readApiAccess(directory, config);
  const addressOf = (name: string): Address | undefined =>
    [...config.members, ...added, ...saved.servers].find((server) => server.name === name)?.peerAddress;
  const cached = members.map(({ name, host }) => ({
    name,
    peerAddress: { host, port: (addressOf(name) ?? config.members[0]!.peerAddress).port },
  }));
  return {
    id: identity?.clusterId,
    servers: [...added, ...cached, ...config.members]
      .filter(({ name }) => name !== config.name)
      .map(({ name, peerAddress }) => ({ name, peerAddress })),
    entries,
    copyOf: config.copyOf,
    peerAddress: addressOf(config.name),
    hasPeers: logged && [...logged.ids].some((id) => id !== identity.memberId),
    isReplaced: isReplacedStore(store),
  };
}

/** Returns undefined if the store is missing or damaged. */
async function unlessDamaged<T>(reading: Promise<T>): Promise<T | undefined> {
  try {
    return await reading;
  } catch (error) {
    if (isEnvironmentError(error)) return undefined;
    throw error;
  }
}
