import { must } from '../../src/base/assert.ts';
import {
  DataDirectoryError,
  LostDataError,
  MemberRemovedError,
} from '../../src/etcd/storage/data-directory.ts';
import { LocalEtcdClient } from '../../src/etcd/client/local-client.ts';
import type { Store } from '../../src/mvcc/store.ts';
import { memberIdOf } from '../../src/etcd/membership/cluster.ts';
import { packMessage } from '../../src/etcd/peer/codec.ts';
import { serveEtcdLink } from '../../src/etcd/server/link-server.ts';
import {
  logLengthDefaults,
  requestTimeoutMillisDefault,
  type MemberOptions,
} from '../../src/etcd/member/options.ts';
import { Member } from '../../src/etcd/member/member.ts';
import type { MemberObserver } from '../../src/etcd/member/observer.ts';
import { DiskError } from '../../src/platform/errors.ts';
import type { Address } from '../../src/platform/network.ts';
import type { Platform } from '../../src/platform/platform.ts';
import type { Message } from '../../src/raft/messages.ts';
import type { MemberId } from '../../src/raft/types.ts';
import { WalError } from '../../src/wal/wal.ts';
import type { Release } from '../engine/fault-target.ts';
import { SharedBytes, SharingEtcdClient } from '../engine/backend/shared-bytes.ts';
import type { FaultAtlas } from '../engine/fault-atlas.ts';
import { hasOtherDamage } from '../engine/disk/log-damage.ts';
import type { Host } from '../engine/host.ts';
import type { MessageFilter, Path } from '../engine/network/path.ts';
import { LeanMember, type ControlPlane } from './lean-member.ts';
import { releases } from './releases.ts';
import { startAfterConflict } from './start-conflicts.ts';
import { startService } from './store-service.ts';
import type { World } from '../engine/world.ts';
import { withStoreFaults } from './backend-faults.ts';
import { differences } from './differences.ts';
import { withDiskObservations } from './disk-observations.ts';
import type { FactSink } from './observations.ts';
import { httpsUrl } from '../../src/cluster/address.ts';
import type { ServerMemberOptions } from '../../src/cluster/server/store.ts';
import { serverUser, type ServerMember, type ServerSettings } from '../../src/cluster/settings.ts';
import { Backups } from './backup/backups.ts';
import { withSlowYields } from './slow-yields.ts';

const clusterToken = 'drydock-sim';
const peerPort = 2380;
const etcdPort = 2379;
const grpcPort = 12_379;
export const storeDirectory = '/var/lib/drydock/etcd';

/**
 * Member settings that a scenario can override, mostly to lower thresholds so that rare code paths run
 * sooner.
 */
export type StoreSettings = Partial<
  Pick<
    MemberOptions,
    | 'tickMillis'
    | 'electionTicks'
    | 'electionTicksMax'
    | 'preVote'
    | 'checkQuorum'
    | 'leaseReads'
    | 'snapshotEntries'
    | 'catchUpEntries'
    | 'segmentBytes'
    | 'requestTimeoutMillis'
    | 'quotaBytes'
    | 'reclaimsSpace'
    | 'autoCompaction'
    | 'corruptCheckMillis'
    | 'appendBytesMax'
    | 'inflightAppendsMax'
    | 'learnersMax'
    | 'strictReconfigCheck'
  > & {
    readonly backendCommitMillis: number;
    readonly yieldMillis: number;
    readonly hasStartConflicts: boolean;
  }
>;

export interface StoreHostsOptions {
  readonly servers: number;
  /** Number of hosts that start without a member and may get one later. Defaults to 0. */
  readonly spares?: number;
  /** Whether the members run alone, as with `drydock etcd`, instead of in a `drydock server`. */
  readonly isStoreOnly: boolean;
  readonly settings: StoreSettings;
  /** The release that all hosts but the spares start with. */
  readonly release: Release;
  readonly observer: MemberObserver | undefined;
  /** Receives what the members' disks hold, in place of the observer's `saved`. */
  readonly facts?: FactSink;
  /** Whether members also serve etcd's gRPC API. Defaults to false. */
  readonly grpc?: boolean;
  readonly encryptsSecrets?: boolean;
  /** Defaults to `full`. */
  readonly controlPlane?: ControlPlane;
  /** Receives the store of each LeanMember, which does not call `observer`. */
  readonly observeLeanStore?: (member: MemberId, store: Store) => void;
}

/**
 * The hosts `server-1`, `server-2`, … and the store member that each currently runs. Spare hosts start
 * without one. Members can be added on spare hosts and removed permanently during a run.
 */
export class StoreHosts implements MembershipControl {
  /** All server hosts, including spares. */
  readonly all: readonly Host[];
  readonly backups = new Backups();
  /** The hosts that have a member, and whether that member bootstrapped the cluster or joined it. */
  readonly #origins = new Map<Host, 'founder' | 'joiner'>();
  /** The members that the cluster reported to each server that joined it with a token. */
  readonly #membersAtJoin = new Map<Host, readonly ServerMember[]>();
  /** The number of writes by `put` steps, which makes their values unique. */
  scriptedPuts = 0;
  /** The host name of every current and former member ID. */
  readonly #ids = new Map<MemberId, string>();
  /** Removed members whose hosts were wiped for a new member. A lagging peer may still list them. */
  readonly #replaced = new Set<MemberId>();
  readonly #options: StoreHostsOptions;
  readonly #world: World;
  readonly #atlas: FaultAtlas;
  /** The hosts whose messages a `drop` step has selected. */
  readonly #filtered = new Set<Host>();
  /** The latest term in which each host's member was the leader. */
  readonly #ledTerms = new Map<Host, number>();
  readonly #records = new SharedBytes();
  readonly #values = new SharedBytes();
  /** Each host's most recently started member. */
  readonly #members = new Map<string, { readonly epoch: number; readonly member: Member | LeanMember }>();

  constructor(world: World, options: StoreHostsOptions) {
    this.#options = options;
    this.#world = world;
    this.#atlas = world.atlas;
    const count = options.servers + (options.spares ?? 0);
    this.all = Array.from({ length: count }, (_, i) => {
      const name = `server-${i + 1}`;
      const identity = { user: serverUser(name), groups: ['system:masters'] };
      // A spare may join after the cluster version has been raised above the older release.
      return world.addHost(name, { identity, release: i < options.servers ? options.release : 'newer' });
    });
    for (const host of this.all.slice(0, options.servers)) {
      this.#origins.set(host, 'founder');
      this.#ids.set(memberIdOf(clusterToken, host.name, this.peerUrls(host.name)), host.name);
    }
    world.atlas.protect(this.hosts, !this.hasMembershipChanges);
  }

  /** The hosts that currently have a member, in order. */
  get hosts(): readonly Host[] {
    return this.all.filter((host) => this.#origins.has(host));
  }

  get startsOnOlderRelease(): boolean {
    return this.#options.release === 'older';
  }

  get encryptsSecrets(): boolean {
    return this.#options.encryptsSecrets === true;
  }

  /** The length that a member's log reaches between two truncations, if no other member is recovering. */
  get logEntriesMax(): number {
    const { snapshotEntries, catchUpEntries } = { ...logLengthDefaults, ...this.#options.settings };
    return snapshotEntries + catchUpEntries;
  }

  hasHadMember(host: Host): boolean {
    return this.#members.has(host.name);
  }

  get isLean(): boolean {
    return this.#options.controlPlane === 'lean';
  }

  /** Whether the membership can change in this run. */
  get hasMembershipChanges(): boolean {
    return (this.#options.spares ?? 0) > 0;
  }

  hostsForMembers(): readonly string[] {
    return this.all.filter((host) => !this.#origins.has(host)).map(({ name }) => name);
  }

  peersKnownTo(name: string): readonly string[] {
    const members = this.#members.get(name)?.member.members() ?? [];
    const urls = new Set(members.flatMap(({ peerUrls }) => peerUrls));
    const isKnown = (peer: string): boolean => this.peerUrls(peer).some((url) => urls.has(url));
    return this.all.map((host) => host.name).filter((peer) => peer !== name && isKnown(peer));
  }

  peerUrls(name: string): readonly string[] {
    return [
      this.#options.isStoreOnly ? `http://${name}:${peerPort}` : httpsUrl({ host: name, port: peerPort }),
    ];
  }

  join(name: string): void {
    const host = this.#hostNamed(name);
    this.#origins.set(host, 'joiner');
    host.crash();
    host.disk.wipe();
    for (const [id, owner] of this.#ids) if (owner === name) this.#replaced.add(id);
    // The cluster version may already have been raised above the older release.
    host.release = 'newer';
    host.restart();
  }

  /** Records that the cluster has accepted the join request of a spare host. */
  joined(host: Host, members: readonly ServerMember[]): void {
    this.#origins.set(host, 'joiner');
    this.#membersAtJoin.set(host, members);
  }

  retire(name: string): void {
    const host = this.#hostNamed(name);
    this.#origins.delete(host);
    host.restart();
  }

  /** Returns the host's running member, or undefined while the host is down or starting. */
  member(host: Host): Member | LeanMember | undefined {
    const known = this.#members.get(host.name);
    return host.isUp && known?.epoch === host.epoch ? known.member : undefined;
  }

  /** Returns the host of the leader with the highest term. */
  leader(): Host | undefined {
    let newest: { readonly host: Host; readonly term: number } | undefined;
    for (const host of this.hosts) {
      const member = this.member(host);
      if (member === undefined || !member.leading) continue;
      if (newest === undefined || member.term > newest.term) newest = { host, term: member.term };
    }
    return newest?.host;
  }

  /** Returns the hosts other than the leader, in order. */
  followers(): readonly Host[] {
    const leader = this.leader();
    return this.hosts.filter((host) => host !== leader);
  }

  /** Replaces the member IDs in `text` with host names. */
  withNames(text: string): string {
    let named = text;
    for (const [id, name] of this.#ids) named = named.replaceAll(id, name);
    return named;
  }

  /** Reports whether the host's member has won an election for a term after `term`. */
  hasLedAfter(host: Host, term: number): boolean {
    return (this.#ledTerms.get(host) ?? 0) > term;
  }

  /** Returns the name of the host that has or had a member. */
  nameOf(member: MemberId): string {
    return this.#ids.get(member) ?? member;
  }

  /** Makes the paths lose the Raft messages that `filter` selects, until they are healed. */
  dropMessages(paths: readonly Path[], filter: MessageFilter): void {
    for (const { from, faults } of paths) {
      faults.filters = [...faults.filters, filter];
      for (const host of this.all) if (host.machine === from) this.#filtered.add(host);
    }
  }

  #isLost(from: Host, message: Message): boolean {
    const to = this.all.find(({ name }) => name === this.#ids.get(message.to));
    if (to === undefined) return false;
    const path = this.#world.path(from, to);
    // Every filter counts the message, even if an earlier one drops it.
    const isLost = path.faults.filters.map((filter) => filter(message.type, path)).includes(true);
    if (!isLost) return false;
    path.disturbed.packets++;
    // The viewer shows it as a packet that never arrives.
    path.tap.listener?.sent(from.name, to.name, { type: 'raft', packed: packMessage(message) });
    return true;
  }

  /** Returns the address at which a host serves the store over links. */
  etcdAddress(host: Host): Address {
    return { host: host.name, port: etcdPort };
  }

  /** The hosts' gRPC addresses, in order. Empty if they do not serve gRPC. */
  get grpcAddresses(): readonly Address[] {
    return this.#options.grpc === true ? this.hosts.map(grpcAddress) : [];
  }

  checkInvariants(): void {
    for (const host of this.hosts) this.member(host)?.checkInvariants();
  }

  /**
   * Returns the membership that the host's member is configured with. Undefined if the host has no member.
   */
  membershipAtBoot(host: Host): Pick<ServerSettings, 'clusterToken' | 'members' | 'hasJoined'> | undefined {
    const origin = this.#origins.get(host);
    if (origin === undefined) return undefined;
    const members = origin === 'founder' ? this.all.slice(0, this.#options.servers) : this.hosts;
    return {
      clusterToken,
      members: this.#membersAtJoin.get(host) ?? members.map(serverMemberOf),
      hasJoined: origin === 'joiner',
    };
  }

  /** Starts the host's member, if it has one, without a control plane. */
  async runStandalone(host: Host, platform: Platform, signal: AbortSignal): Promise<void> {
    const membership = this.membershipAtBoot(host);
    if (membership === undefined) return;
    const member = await this.start(host, platform, {
      name: host.name,
      cluster: {
        token: clusterToken,
        members: membership.members.map((member) => ({ ...member, peerUrls: this.peerUrls(member.name) })),
        ...(membership.hasJoined === true && { state: 'existing' }),
      },
    });
    if (member === undefined) return;
    const stop = (): void => host.runTask('shut down', () => shutDown(host, member));
    if (signal.aborted) stop();
    else signal.addEventListener('abort', stop);
  }

  /**
   * Starts the host's member with the scenario's settings on top of `base`, and serves it to clients. If the
   * member cannot start, for example because its disk fails, kills the process and returns undefined.
   */
  async start(host: Host, platform: Platform, base: ServerMemberOptions): Promise<Member | undefined> {
    const { observer, settings, grpc = false } = this.#options;
    const options: MemberOptions = {
      ...base,
      ...settings,
      release: releases[host.release].etcd,
      dataDirectory: storeDirectory,
      startsWithMajority:
        differences.firstStart.value && base.cluster.state !== 'existing' && !this.#atlas.damaged.has(host),
      isLost: (message) => this.#filtered.has(host) && this.#isLost(host, message),
      backends: new differences.storeBackend.value(platform, {
        records: this.#records,
        commitMillis: settings.backendCommitMillis,
      }),
      ...(observer === undefined ? {} : { observer: whileAlive(host, this.#withHostFacts(host, observer)) }),
    };
    const paced = withSlowYields(platform, settings.yieldMillis);
    const start = (): Promise<Member> =>
      grpc
        ? startService(paced, options, grpcAddress(host)).then(({ member }) => member)
        : Member.start(paced, options);
    const needed = [
      serverMemberOf(host).peerAddress,
      ...(host.disk.fileSystem.lookUp(storeDirectory) === undefined ? [] : [storeDirectory]),
    ];
    let member: Member;
    try {
      member = await (settings.hasStartConflicts === true
        ? startAfterConflict(platform, needed[platform.random.integer(needed.length)]!, start)
        : start());
    } catch (error) {
      // Failing on damaged or missing data is correct if a fault damaged the disk, and a bug otherwise.
      const refused = error instanceof WalError || error instanceof DataDirectoryError;
      const broken = error instanceof DiskError || (error instanceof WalError && error.code === 'broken');
      const removed = error instanceof MemberRemovedError;
      const replaced = error instanceof LostDataError && this.#replaced.has(error.memberId);
      if (!broken && !removed && !replaced && !(refused && this.mayBeUnusable(host))) throw error;
      platform.logger.error('failed to start member', { error: error.message });
      this.#ended(host, error);
      return undefined;
    }
    this.#members.set(host.name, { epoch: host.epoch, member });
    this.#ids.set(member.id, host.name);
    void member.failed.then((error) => {
      // On an intact disk, this is a lost write or a false alarm.
      if (error instanceof LostDataError && !this.mayBeUnusable(host)) throw error;
      platform.logger.error('member failed', { error: error.message });
      this.#ended(host, error);
    });
    const timeoutMillis = options.requestTimeoutMillis ?? requestTimeoutMillisDefault;
    const local = withStoreFaults(
      new SharingEtcdClient(member, this.#values),
      { points: host.points, platform },
      { timeoutMillis },
    );
    await platform.network.links.listen(this.etcdAddress(host), (link) => serveEtcdLink(local, link));
    return member;
  }

  /** Starts the only member of a lean control plane, and serves it to clients. */
  async startLean(host: Host, platform: Platform): Promise<LeanMember> {
    const { name, epoch, release } = host;
    const peerUrls = this.peerUrls(name);
    const id = memberIdOf(clusterToken, name, peerUrls);
    const self = { id, name, peerUrls, clientUrls: [], learner: false, user: serverUser(name) };
    const previous = this.#members.get(name)?.member as LeanMember | undefined;
    const member = new LeanMember(platform, self, releases[release].etcd, previous);
    this.#members.set(name, { epoch, member });
    this.#options.observeLeanStore?.(id, member.store);
    const local = new LocalEtcdClient(member);
    await platform.network.links.listen(this.etcdAddress(host), (link) => serveEtcdLink(local, link));
    return member;
  }

  /** Whether a fault may keep the host's member from running. It must repair damage to the end of its log. */
  mayBeUnusable(host: Host): boolean {
    if (!this.#atlas.damaged.has(host)) return false;
    return this.#atlas.isUnlimited || hasOtherDamage(host.disk);
  }

  /** Returns the ID of the member that last ran on the host. */
  latestIdOf(host: Host): MemberId | undefined {
    const member = this.#members.get(host.name)?.member;
    return member instanceof Member ? member.id : undefined;
  }

  /** Adds what only the host knows: when the member stops, and what its disk holds. */
  #withHostFacts(host: Host, observer: MemberObserver): MemberObserver {
    const { facts } = this.#options;
    if (facts === undefined) return observer;
    const isIntact = (member: MemberId): boolean =>
      !this.#atlas.damaged.has(host) && !this.#replaced.has(member);
    const roleChanged: MemberObserver['roleChanged'] = (member, role, term, leader) => {
      if (role === 'leader') this.#ledTerms.set(host, term);
      observer.roleChanged(member, role, term, leader);
    };
    const opened: MemberObserver['opened'] = (member, startup) => {
      host.incarnation.attach({ incarnationEnded: () => facts.emit({ type: 'member-stopped', member }) });
      observer.opened(member, startup);
    };
    return withDiskObservations(
      { ...observer, opened, roleChanged },
      { host, directory: storeDirectory, facts, isIntact },
    );
  }

  /**
   * Kills the host's process. A removed member frees its host here, because the client that removed it may
   * never have received the response.
   */
  #ended(host: Host, error: Error): void {
    if (error instanceof MemberRemovedError) this.#origins.delete(host);
    host.kill();
  }

  #hostNamed(name: string): Host {
    return must(
      this.all.find((host) => host.name === name),
      () => `unknown server host ${name}`,
    );
  }
}

/** Transfers the leadership, stops the member and exits its process. */
async function shutDown(host: Host, member: Member): Promise<void> {
  const { epoch } = host;
  try {
    await member.resign();
    await member.stop();
  } catch (error) {
    if (!(error instanceof DiskError || error instanceof WalError)) throw error;
  }
  if (host.epoch === epoch) host.exit();
}

function grpcAddress({ name }: Host): Address {
  return { host: name, port: grpcPort };
}

/**
 * Wraps an observer to ignore calls from an ended incarnation, whose code can still run until its next await.
 */
function whileAlive(host: Host, observer: MemberObserver): MemberObserver {
  const { epoch } = host;
  const alive = (): boolean => host.isUp && host.epoch === epoch;
  const { appended, sent, traced } = observer;
  return {
    opened: (...all) => void (alive() && observer.opened(...all)),
    roleChanged: (...all) => void (alive() && observer.roleChanged(...all)),
    saved: (member, ready) => void (alive() && observer.saved(member, ready)),
    applied: (member, entry, machine, confState) =>
      void (alive() && observer.applied(member, entry, machine, confState)),
    installed: (...all) => void (alive() && observer.installed(...all)),
    ...(appended && { appended: (member, entries) => void (alive() && appended(member, entries)) }),
    ...(sent && { sent: (member, message) => void (alive() && sent(member, message)) }),
    ...(traced && { traced: (...all) => void (alive() && traced(...all)) }),
  };
}

export function serverMemberOf({ name }: Host): ServerMember {
  return { name, peerAddress: { host: name, port: peerPort }, user: serverUser(name) };
}

/** Starts and stops members on spare hosts, for workloads that change the membership. */
export interface MembershipControl {
  /** Returns the names of the hosts that are free for a new member. */
  hostsForMembers(): readonly string[];
  /** Returns the peer URLs of a future member on `host`, which must be added to the cluster first. */
  peerUrls(host: string): readonly string[];
  /** Returns the hosts of the peers that the member on `host` knew when it last ran. */
  peersKnownTo(host: string): readonly string[];
  /** Boots a member with an empty disk on `host`, which joins the running cluster. */
  join(host: string): void;
  /** Permanently stops the host's member. The host becomes free once its disk is empty. */
  retire(host: string): void;
}
