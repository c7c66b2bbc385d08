/** This directory manages the cluster's membership: bootstrap, joining, reconfiguration and versions. */

import { assert, must } from '../../base/assert.ts';
import { decodeUtf8, encodeUtf8 } from '../../base/bytes.ts';
import { compareStrings } from '../../base/order.ts';
import { err, ok, type Result } from '../../base/result.ts';
import type { Backend } from '../../mvcc/backend.ts';
import type { ConfChange } from '../../raft/types.ts';
import { compareMembers, memberId, type MemberId } from '../../raft/types.ts';

/** The replicated record of a cluster member (etcd's membership.Member). */
export interface ClusterMember {
  readonly id: MemberId;
  /** Empty until the member has started and published its attributes. */
  readonly name: string;
  readonly peerUrls: readonly string[];
  /** Empty until the member has started and published its attributes. */
  readonly clientUrls: readonly string[];
  readonly learner: boolean;
  /** Set once the member has published its attributes. Older releases do not set it; see `hasStarted`. */
  readonly started?: true;
  /**
   * The user that this member's certificate must name on peer links. If absent, the member is not
   * authenticated.
   */
  readonly user?: string;
}

/** Whether a downgrade is in progress, and its target version. */
export interface Downgrade {
  readonly enabled: boolean;
  readonly targetVersion: string;
}

/** The context of a conf-change entry: the part of a membership change that Raft does not interpret. */
interface ChangeContext {
  readonly peerUrls: readonly string[];
  readonly user?: string;
  /** Set if the change only promotes a learner to a voter. */
  readonly promote?: boolean;
}

/** The reasons for rejecting a membership change. errors.ts maps them to etcd's messages. */
export type MembershipError =
  | 'member-exists'
  | 'peer-url-exists'
  | 'member-not-found'
  | 'member-removed'
  | 'last-voter'
  | 'not-a-learner'
  | 'too-many-learners';

export const memberPrefix = 'member/';
const removedPrefix = 'removed/';
const versionName = 'cluster/version';
const downgradeName = 'cluster/downgrade';
const noDowngrade: Downgrade = { enabled: false, targetVersion: '' };

/**
 * The cluster's membership as of the applied index (etcd's RaftCluster). It is part of the replicated state:
 * it changes only when an entry is applied, and becomes durable together with the applied index.
 */
export class Membership {
  readonly #backend: Backend;
  readonly #members = new Map<MemberId, ClusterMember>();
  readonly #removed = new Set<MemberId>();
  #version: string | undefined;
  #downgrade: Downgrade;

  constructor(backend: Backend) {
    this.#backend = backend;
    for (const [, value] of backend.values(memberPrefix)) {
      const member = JSON.parse(decodeUtf8(value)) as ClusterMember;
      this.#members.set(member.id, member);
    }
    for (const [name] of backend.values(removedPrefix)) {
      this.#removed.add(memberId(name.slice(removedPrefix.length)));
    }
    const version = backend.value(versionName);
    this.#version = version && decodeUtf8(version);
    const downgrade = backend.value(downgradeName);
    this.#downgrade =
      downgrade === undefined ? noDowngrade : (JSON.parse(decodeUtf8(downgrade)) as Downgrade);
  }

  /** Returns the members, ordered by ID. */
  members(): readonly ClusterMember[] {
    return [...this.#members.values()].toSorted((a, b) => compareMembers(a.id, b.id));
  }

  get(id: MemberId): ClusterMember | undefined {
    return this.#members.get(id);
  }

  isRemoved(id: MemberId): boolean {
    return this.#removed.has(id);
  }

  /** The version that all members support. Undefined until it has been decided. */
  get version(): string | undefined {
    return this.#version;
  }

  get downgrade(): Downgrade {
    return this.#downgrade;
  }

  /** Records the initial members, before the first entry is applied. */
  bootstrap(members: readonly ClusterMember[]): void {
    assert(this.#members.size === 0, 'membership must be empty at bootstrap');
    for (const member of members) this.#set(member);
  }

  /**
   * Validates a change against the current membership. A change is validated when proposed and again when
   * applied.
   */
  check(change: ConfChange): Result<void, MembershipError> {
    const { type, member: id } = change;
    const known = this.#members.get(id);
    if (this.#removed.has(id)) return err('member-removed');
    if (type === 'remove') {
      if (known === undefined) return err('member-not-found');
      // The last voter would stop permanently, and leave no member that can serve the data.
      return this.members().some((other) => other.id !== id && !other.learner)
        ? ok(undefined)
        : err('last-voter');
    }
    const context = decodeContext(must(change.context));
    if (context.promote === true) {
      if (known === undefined) return err('member-not-found');
      return known.learner ? ok(undefined) : err('not-a-learner');
    }
    if (known !== undefined) return err('member-exists');
    if (this.#urlsTaken(context.peerUrls, id)) return err('peer-url-exists');
    return ok(undefined);
  }

  /** Applies a change that has passed `check`. */
  apply(change: ConfChange): void {
    const { type, member: id } = change;
    if (type === 'remove') {
      this.#members.delete(id);
      this.#removed.add(id);
      this.#backend.setValue(memberPrefix + id, undefined);
      this.#backend.setValue(removedPrefix + id, encodeUtf8('1'));
      return;
    }
    const { peerUrls, user, promote } = decodeContext(must(change.context));
    if (promote === true) this.#set({ ...must(this.#members.get(id)), learner: false });
    else {
      const learner = type === 'add-learner';
      this.#set({ id, name: '', peerUrls, clientUrls: [], learner, ...(user !== undefined && { user }) });
    }
  }

  /** Removes every other member permanently. `member` stays, even if it was removed. */
  keepOnly(member: ClusterMember): void {
    for (const { id } of this.members()) if (id !== member.id) this.apply(removeMember(id));
    if (this.#removed.delete(member.id)) this.#backend.setValue(removedPrefix + member.id, undefined);
    this.#set(member);
  }

  /** Validates a change of the peer URLs of member `id`. */
  checkUpdate(id: MemberId, peerUrls: readonly string[]): Result<void, MembershipError> {
    if (this.#removed.has(id)) return err('member-removed');
    if (!this.#members.has(id)) return err('member-not-found');
    return this.#urlsTaken(peerUrls, id) ? err('peer-url-exists') : ok(undefined);
  }

  update(id: MemberId, peerUrls: readonly string[]): void {
    const member = this.#members.get(id);
    if (member !== undefined) this.#set({ ...member, peerUrls });
  }

  /** Records a member's published attributes. Does nothing if the member has been removed. */
  setAttributes(id: MemberId, name: string, clientUrls: readonly string[]): void {
    const member = this.#members.get(id);
    if (member !== undefined) this.#set({ ...member, name, clientUrls, started: true });
  }

  setVersion(version: string): void {
    this.#version = version;
    this.#backend.setValue(versionName, encodeUtf8(version));
  }

  setDowngrade(downgrade: Downgrade): void {
    this.#downgrade = downgrade;
    this.#backend.setValue(downgradeName, encodeUtf8(JSON.stringify(downgrade)));
  }

  #set(member: ClusterMember): void {
    this.#members.set(member.id, member);
    this.#backend.setValue(memberPrefix + member.id, encodeUtf8(JSON.stringify(member)));
  }

  #urlsTaken(peerUrls: readonly string[], by: MemberId): boolean {
    return this.members().some(
      ({ id, peerUrls: taken }) => id !== by && taken.some((url) => peerUrls.includes(url)),
    );
  }
}

/** Returns the conf change that adds a member. */
export function addMember(
  id: MemberId,
  { peerUrls, learner, user }: { peerUrls: readonly string[]; learner: boolean; user?: string | undefined },
): ConfChange {
  const context: ChangeContext = {
    peerUrls: peerUrls.toSorted(compareStrings),
    ...(user !== undefined && { user }),
  };
  return change(learner ? 'add-learner' : 'add-voter', id, context);
}

export function removeMember(id: MemberId): ConfChange {
  return change('remove', id, { peerUrls: [] });
}

export function promoteMember(id: MemberId): ConfChange {
  return change('add-voter', id, { peerUrls: [], promote: true });
}

function change(
  type: 'add-voter' | 'add-learner' | 'remove',
  member: MemberId,
  context: ChangeContext,
): ConfChange {
  return { type, member, context: encodeUtf8(JSON.stringify(context)) };
}

function decodeContext(context: Uint8Array): ChangeContext {
  return JSON.parse(decodeUtf8(context)) as ChangeContext;
}
