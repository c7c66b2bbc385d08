import { replaceMemberRemedy } from '../../platform/errors.ts';
import type { MemberId } from '../../raft/types.ts';

/**
 * Identifies the owner of a data directory. It is written to every log segment and checked at every start.
 */
export interface DataIdentity {
  readonly clusterId: string;
  readonly memberId: MemberId;
  readonly name: string;
  /** `nameBasedClusterId` of the configuration that created the directory. */
  readonly configId: string;
  /** Set if the member bootstrapped a cluster of one with an empty store, so that it had no peer to query. */
  readonly bootstrappedAlone?: true;
}

/**
 * Reports a data directory that this member cannot use. The message gives the path, the problem and the
 * remedy.
 */
export class DataDirectoryError extends Error {
  override readonly name: string = 'DataDirectoryError';
}

/** Reports that this member was permanently removed from its cluster, so its data can no longer be used. */
export class MemberRemovedError extends DataDirectoryError {
  override readonly name = 'MemberRemovedError';
}

/**
 * Reports that this member no longer has log entries that it acknowledged, so it must not participate under
 * its ID.
 */
export class LostDataError extends DataDirectoryError {
  override readonly name = 'LostDataError';
  readonly memberId: MemberId;

  /** `evidence` states how the loss was detected. */
  constructor(
    directory: string,
    { memberId, name }: Pick<DataIdentity, 'memberId' | 'name'>,
    evidence: string,
  ) {
    super(
      `member ${name} (${memberId}) has already been bootstrapped, but ${directory} does not have its data: ` +
        `${evidence}. Start it on its original data directory, or ${replaceMemberRemedy}`,
    );
    this.memberId = memberId;
  }
}

/** @throws DataDirectoryError if `found` belongs to another cluster or member */
export function checkIdentity(directory: string, found: DataIdentity, expected: DataIdentity): void {
  if (found.clusterId !== expected.clusterId) throw otherClusterError(directory, found, expected.clusterId);
  if (found.memberId !== expected.memberId) throw otherMemberError(directory, found, expected.name);
}

export function otherClusterError(
  directory: string,
  found: DataIdentity,
  clusterId: string,
): DataDirectoryError {
  return new DataDirectoryError(
    `${directory} holds data of cluster ${found.clusterId} (member ${found.name}), not of cluster ${clusterId}: start it with that cluster's configuration, or restore this member's own data directory`,
  );
}

export function otherMemberError(directory: string, found: DataIdentity, name: string): DataDirectoryError {
  return new DataDirectoryError(
    `${directory} holds the data of member ${found.name}, not of ${name}: start it under the name ${found.name}, or use the data directory of ${name}`,
  );
}
