import type { Platform } from '../../platform/platform.ts';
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
import { replacedReasonOf } from '../membership/replaced-clusters.ts';
import { markIfReplaced, rejectIfMarked } from '../storage/replaced-marker.ts';
import { forceNewCluster } from './force-new-cluster.ts';
import { withDefaults, type MemberOptions } from './options.ts';
import { Membership, type ClusterMember } from '../membership/membership.ts';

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
  const noDataError = (): Error =>
    new DataDirectoryError(`cannot force a new cluster: ${directory} contains no data`);
  if (stored === undefined && forced) throw noDataError();
  if (stored !== undefined) await rejectIfMarked(platform, directory, replacedReasonOf(options));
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
  const logOptions = {
    directory,
    walDirectory,
    segmentBytes,
    identity,
    initialMembers: initialMembers.some(({ id }) => id === identity.memberId) ? initialMembers : [],
    // Lost entries are discarded only after the other members are removed, which can still be rejected.
    onDamage: forced ? 'accept' : 'repair',
  } as const;
  const opened = await DurableLog.open(platform, backends, logOptions);
  const membership = new Membership(opened.backend);
  const close = async (): Promise<void> => {
    await opened.log.close();
    await opened.backend.close();
  };
  const closeAndThrow = async (error: unknown): Promise<never> => {
    await close();
    throw error;
  };
  // A joining member learns its peers from the leader's snapshot. Until then it needs the configuration.
  if (opened.applied.index === 0) {
    if (forced) await closeAndThrow(noDataError());
    found ??= await findCluster(platform, cluster, name, directory).catch(closeAndThrow);
  }
  if (membership.isRemoved(identity.memberId) && !forced) {
    await closeAndThrow(
      new MemberRemovedError(
        `${directory} belongs to a member that was permanently removed from the cluster: to rejoin, add it again (\`etcdctl member add\`, or \`drydock server --join\`) with a new data directory`,
      ),
    );
  }
  // Only the log stores the identity, so this is how a log and a backend of different clusters are noticed.
  const isSeparate = walDirectory !== defaultWalDirectory(directory);
  if (
    isSeparate &&
    opened.applied.index > 0 &&
    membership.get(identity.memberId) === undefined &&
    !membership.isRemoved(identity.memberId)
  ) {
    await closeAndThrow(
      new DataDirectoryError(
        `the log in ${walDirectory} belongs to member ${identity.memberId}, which is not a member of the cluster in ${directory}: check --wal-dir and --data-dir`,
      ),
    );
  }
  const tooOld = releaseIncompatibility(release, membership.version);
  if (tooOld !== undefined) await closeAndThrow(new DataDirectoryError(`${directory}: ${tooOld}`));
  if (!forced) return { ...opened, identity, initialPeers: found?.members ?? [] };
  const configured = cluster.members.find((member) => member.name === name);
  await forceNewCluster(platform, opened, identity, configured).catch(async (error: unknown) => {
    await markIfReplaced(platform, directory, error);
    await closeAndThrow(error);
  });
  await close();
  const reopened = await DurableLog.open(platform, backends, { ...logOptions, onDamage: 'discard' });
  return { ...reopened, identity, initialPeers: [] };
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
