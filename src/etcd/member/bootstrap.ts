import type { Platform } from '../../platform/platform.ts';
import { emptyConfState } from '../../raft/storage.ts';
import type { ConfState, MemberId } from '../../raft/types.ts';
import { writeApplied } from '../storage/applied-state.ts';
import { releaseIncompatibility } from '../membership/cluster-version.ts';
import {
  checkCluster,
  clusterIdOf,
  initialMemberIdentity,
  initialMembersOfCluster,
  nameBasedClusterId,
  type ClusterConfig,
} from '../membership/cluster.ts';
import {
  DataDirectoryError,
  MemberRemovedError,
  otherClusterError,
  otherMemberError,
  type DataIdentity,
} from '../storage/data-directory.ts';
import { defaultWalDirectory, DurableLog, type OpenedLog } from '../storage/durable-log.ts';
import { findEtcdData, rejectEtcdDirectory } from '../storage/foreign-data.ts';
import { findCluster, queryInitialMembers, type FoundCluster } from '../membership/joining.ts';
import { withDefaults, type MemberOptions } from './options.ts';
import { Membership, promoteMember, removeMember, type ClusterMember } from '../membership/membership.ts';

/** The member's identity and the state recovered from disk at startup. */
export interface StartupState extends OpenedLog {
  readonly identity: DataIdentity;
  /** The members to connect to until the leader's snapshot provides the membership. */
  readonly initialPeers: readonly ClusterMember[];
}

/**
 * Opens or creates the data directory. A member with data takes its identity from the directory. A member
 * without data first queries its peers, and then bootstraps a new cluster or joins theirs.
 *
 * @throws LostDataError if the directory has no data although the member has started before
 * @throws DataDirectoryError if the directory is etcd's, another member's, damaged, locked, or a removed
 * member's
 */
export async function openMember(platform: Platform, options: MemberOptions): Promise<StartupState> {
  const { cluster, name, backends } = options;
  const { dataDirectory: directory, walDirectory, segmentBytes, release } = withDefaults(options);
  const forced = options.forceNewCluster === true;
  if ((await findEtcdData(platform.disk, directory, walDirectory)) !== undefined) {
    await rejectEtcdDirectory(platform.disk, directory, walDirectory);
    platform.logger.warn("ignoring etcd's files in the data directory", { directory });
  }
  const stored = await DurableLog.readIdentity(platform, directory, walDirectory);
  if (stored === undefined && forced) {
    throw new DataDirectoryError(`cannot force a new cluster: ${directory} contains no data`);
  }
  if (stored === undefined || cluster.bootstrapOnly !== true) checkCluster(cluster, name);
  if (stored !== undefined && !forced) checkOwner(directory, stored, cluster, name);
  let found: FoundCluster | undefined;
  if (stored === undefined) {
    const query = cluster.state === 'existing' ? findCluster : queryInitialMembers;
    found = await query(platform, cluster, name, directory);
  }
  const identity = stored ?? newIdentity(cluster, name, found);
  // Also needed for a stored identity, if the first start crashed before it wrote the first log record.
  const initialMembers = initialMembersOfCluster(cluster, identity.clusterId);
  const opened = await DurableLog.open(platform, backends, {
    directory,
    walDirectory,
    segmentBytes,
    identity,
    initialMembers: initialMembers.some(({ id }) => id === identity.memberId) ? initialMembers : [],
  });
  const membership = new Membership(opened.backend);
  const closeAndThrow = async (error: unknown): Promise<never> => {
    await opened.log.close();
    await opened.backend.close();
    throw error;
  };
  // A joining member learns its peers from the leader's snapshot. Until then it needs the configuration.
  if (opened.applied.index === 0 && !forced) {
    found ??= await findCluster(platform, cluster, name, directory).catch(closeAndThrow);
  }
  if (membership.isRemoved(identity.memberId)) {
    await closeAndThrow(
      new MemberRemovedError(
        `${directory} belongs to a member that was permanently removed from the cluster: to rejoin, add it again (\`etcdctl member add\`, or \`drydock server --join\`) with a new data directory`,
      ),
    );
  }
  // Only the log stores the identity, so this is how a log and a backend of different clusters are noticed.
  const isSeparate = walDirectory !== defaultWalDirectory(directory);
  if (isSeparate && opened.applied.index > 0 && membership.get(identity.memberId) === undefined) {
    await closeAndThrow(
      new DataDirectoryError(
        `the log in ${walDirectory} belongs to member ${identity.memberId}, which is not a member of the cluster in ${directory}: check --wal-dir and --data-dir`,
      ),
    );
  }
  const tooOld = releaseIncompatibility(release, membership.version);
  if (tooOld !== undefined) await closeAndThrow(new DataDirectoryError(`${directory}: ${tooOld}`));
  if (forced) await forceNewCluster(platform, opened, identity.memberId);
  return { ...opened, identity, initialPeers: found?.members ?? [] };
}

function newIdentity(cluster: ClusterConfig, name: string, found: FoundCluster | undefined): DataIdentity {
  if (found !== undefined) {
    const { clusterId, memberId } = found;
    return { clusterId, memberId, name, configId: nameBasedClusterId(cluster) };
  }
  return {
    ...initialMemberIdentity(cluster, name),
    ...(cluster.members.length === 1 && { bootstrappedAlone: true }),
  };
}

/**
 * @throws DataDirectoryError if the stored identity shows that the directory was given to the wrong member
 */
function checkOwner(directory: string, stored: DataIdentity, cluster: ClusterConfig, name: string): void {
  // A joined member's configuration does not describe how the cluster was bootstrapped, and its name may
  // change.
  if (cluster.state === 'existing') return;
  if (cluster.bootstrapOnly !== true && stored.configId !== nameBasedClusterId(cluster)) {
    throw otherClusterError(directory, stored, clusterIdOf(cluster));
  }
  if (stored.name !== name) throw otherMemberError(directory, stored, name);
}

/**
 * Makes this member the cluster's only voter. The others are removed permanently, and rejected if they
 * return.
 */
async function forceNewCluster(
  { logger }: Platform,
  { backend, log, applied }: OpenedLog,
  self: MemberId,
): Promise<void> {
  const membership = new Membership(backend);
  if (membership.get(self)?.learner === true) membership.apply(promoteMember(self));
  for (const { id, name } of membership.members()) {
    if (id === self) continue;
    membership.apply(removeMember(id));
    logger.warn('removed member to force a new cluster', { member: id, name });
  }
  const confState: ConfState = { ...emptyConfState, voters: [self] };
  writeApplied(backend, { ...applied, confState });
  backend.commit();
  await backend.flush();
  log.storage.setConfState(confState);
}
