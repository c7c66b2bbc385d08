/** Creates the store of a server that is the only member of a restored or recovered cluster. */

import { leasesPrefix } from '../../apiserver/registration/endpoint-addresses.ts';
import { restoreDataDirectory, type RestoreSource } from '../../etcd/storage/restore.ts';
import { httpsUrl } from '../address.ts';
import type { Store } from '../../mvcc/store.ts';
import { prefixEnd } from '../../mvcc/types.ts';
import { serverConfigFile, storeDirectory } from './replace-data.ts';
import { encodeUtf8 } from '../../base/bytes.ts';
import type { Backends } from '../../mvcc/backend.ts';
import type { Platform } from '../../platform/platform.ts';
import type { ServerSettings } from '../settings.ts';
import { writeSyncedFile } from './synced-file.ts';

/** The part of server.json that a new store depends on. The other fields are preserved. */
export type StoredMembership = Pick<ServerSettings, 'name' | 'clusterToken' | 'members' | 'hasJoined'>;

/** More revisions than a store can write in a millisecond. */
const revisionsPerMilli = 100;

/**
 * Returns the revision at which the new store starts. Agents and controllers may have seen revisions that it
 * lacks, and would wait for the next one. Starting beyond all of them forces them to relist.
 *
 * The clock gives a revision that also exceeds those of all earlier restores. If the clock is behind, etcd's
 * recommendation applies, which is to add one billion.
 */
export function bumpRevision(revision: number, nowMillis: number): number {
  const byClock = nowMillis * revisionsPerMilli;
  return byClock > revision ? byClock : revision + 1e9;
}

/** Writes the store and server.json to `staging`. Returns the number of records in the store. */
export async function writeNewStore(
  platform: Platform,
  backends: Backends,
  staging: string,
  server: StoredMembership,
  source: RestoreSource,
): Promise<{ readonly records: number }> {
  const { hasJoined: _, ...rest } = server;
  const { name } = server;
  const members = server.members.filter((member) => member.name === name);
  // A new cluster token gives a new cluster ID, so that no server can rejoin with its old data.
  const config = { ...rest, clusterToken: platform.random.bytes(16).toHex(), members };
  const edit = (store: Store): void => {
    source.edit?.(store);
    // Otherwise the former servers would stay endpoints of the `kubernetes` Service until their leases expire.
    store.deleteRange({ key: leasesPrefix, rangeEnd: prefixEnd(leasesPrefix) });
  };
  const restored = await restoreDataDirectory(
    platform,
    backends,
    { ...source, edit },
    {
      directory: `${staging}/${storeDirectory}`,
      name,
      cluster: {
        token: config.clusterToken,
        members: members.map((member) => ({ ...member, peerUrls: [httpsUrl(member.peerAddress)] })),
      },
      bump: (revision) => bumpRevision(revision, Math.floor(platform.clock.wallMillis())),
    },
  );
  const text = `${JSON.stringify(config, null, 2)}\n`;
  await writeSyncedFile(platform.disk, `${staging}/${serverConfigFile}`, [encodeUtf8(text)]);
  return restored;
}
