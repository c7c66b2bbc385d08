import { assert, must } from '../../base/assert.ts';
import { fnv1a64 } from '../../base/hash.ts';
import { compareStrings } from '../../base/order.ts';
import type { Address } from '../../platform/network.ts';
import { memberId, type MemberId } from '../../raft/types.ts';
import type { DataIdentity } from '../storage/data-directory.ts';
import type { ClusterMember } from './membership.ts';
import type { Peer } from '../peer/protocol.ts';

/** One member in the initial cluster configuration. */
export interface ConfiguredMember {
  readonly name: string;
  /** The address at which its peers reach it. */
  readonly peerAddress: Address;
  /** The peer URLs that MemberList reports. Defaults to one URL built from `peerAddress`. */
  readonly peerUrls?: readonly string[];
  /**
   * The user that this member's certificate must name on peer links. If absent, peers are not authenticated,
   * which suits tests and trusted networks.
   */
  readonly user?: string;
}

/** The initial cluster configuration. All initial members must be given the same list. */
export interface ClusterConfig {
  /** Distinguishes clusters that have the same member names (etcd's --initial-cluster-token). */
  readonly token: string;
  readonly members: readonly ConfiguredMember[];
  /**
   * `existing` means that this member was added to a running cluster, whose members are listed too. Defaults
   * to `new`.
   */
  readonly state?: 'new' | 'existing';
  /**
   * Ignore this configuration once the data directory has data, as etcd does with its `--initial-*` flags.
   * Defaults to false: a directory that was bootstrapped with another token or other member names is
   * rejected.
   */
  readonly bootstrapOnly?: boolean;
}

/**
 * How the initial members of a cluster derive their IDs from its configuration, so that they agree without
 * communicating. New clusters use `peer-urls`. Older releases used `names`, which gives two clusters with the
 * same token and member names the same IDs.
 */
const idSchemes = ['peer-urls', 'names'] as const;
type IdScheme = (typeof idSchemes)[number];

/** Returns the ID of an initial member. Without `peerUrls`, it is the ID under the `names` scheme. */
export function memberIdOf(token: string, name: string, peerUrls: readonly string[] = []): MemberId {
  return idOf(['member', token, name, ...peerUrls.map(canonicalUrl).toSorted(compareStrings)].join(' '));
}

/**
 * Normalizes a URL, so that members derive the same IDs even if their flags differ in case or in a trailing
 * slash.
 */
function canonicalUrl(url: string): string {
  return url.toLowerCase().replace(/\/$/, '');
}

/** Returns the ID of a member that joins later. The random `nonce` makes it unique. */
export function joiningMemberId(peerUrls: readonly string[], nonce: string): MemberId {
  return idOf(`joining ${peerUrls.toSorted(compareStrings).join(' ')} ${nonce}`);
}

function idOf(text: string): MemberId {
  const id = fnv1a64(text).toString(16);
  return memberId(id === '0' ? '1' : id);
}

/**
 * Returns the ID of a new cluster. It depends on the token and on the initial members' names and peer URLs,
 * in any order.
 */
export function clusterIdOf(config: ClusterConfig): string {
  const ids = initialMembersOf(config).map(({ id }) => id);
  return fnv1a64(`cluster ${config.token} ${ids.toSorted(compareStrings).join(' ')}`).toString(16);
}

/** Returns the ID of a cluster under the `names` scheme. */
export function nameBasedClusterId(config: ClusterConfig): string {
  const names = config.members.map((member) => member.name).toSorted(compareStrings);
  return fnv1a64(`cluster ${config.token} ${names.join(' ')}`).toString(16);
}

/**
 * Returns the initial members of the cluster `clusterId` if `config` bootstraps it under either scheme,
 * otherwise none.
 */
export function initialMembersOfCluster(config: ClusterConfig, clusterId: string): readonly ClusterMember[] {
  if (clusterId === clusterIdOf(config)) return initialMembersOf(config);
  return clusterId === nameBasedClusterId(config) ? initialMembersOf(config, 'names') : [];
}

/**
 * Reports whether `member` has taken part in its cluster. Older releases do not record `started`, so client
 * URLs count too, and so does the name of a member that joined: only initial members have a name before they
 * start.
 */
export function hasStarted(member: ClusterMember, config: ClusterConfig): boolean {
  if (member.started === true || member.clientUrls.length > 0) return true;
  if (config.state !== 'existing' || member.name === '') return false;
  return !isInitialMember(member, config);
}

/** Reports whether `config` gives one of its members the ID of `member`, under either scheme. */
export function isInitialMember(member: ClusterMember, config: ClusterConfig): boolean {
  return idSchemes.some((scheme) => initialMembersOf(config, scheme).some(({ id }) => id === member.id));
}

export function peerUrlsOf({ peerUrls, peerAddress }: ConfiguredMember): readonly string[] {
  return peerUrls ?? [`http://${peerAddress.host}:${peerAddress.port}`];
}

/** Returns the member that shares a peer URL with `configured`. */
export function findByPeerUrl(
  members: readonly ClusterMember[],
  configured: ConfiguredMember,
): ClusterMember | undefined {
  const urls = new Set(peerUrlsOf(configured).map(canonicalUrl));
  return members.find(({ peerUrls }) => peerUrls.some((url) => urls.has(canonicalUrl(url))));
}

/** @throws AssertionError if two members have the same name, or none is called `name` */
export function checkCluster(config: ClusterConfig, name: string): void {
  const names = new Set(config.members.map((member) => member.name));
  assert(names.size === config.members.length, 'cluster configuration has duplicate member names');
  assert(names.has(name), `member ${name} is not in the cluster configuration`);
}

/** Returns the initial membership for a configuration. */
export function initialMembersOf(
  { token, members }: ClusterConfig,
  scheme: IdScheme = 'peer-urls',
): readonly ClusterMember[] {
  return members.map((member) => {
    const { name, user } = member;
    const peerUrls = peerUrlsOf(member);
    return {
      id: memberIdOf(token, name, scheme === 'peer-urls' ? peerUrls : []),
      name,
      peerUrls,
      clientUrls: [],
      learner: false,
      ...(user !== undefined && { user }),
    };
  });
}

/** Returns the identity of the initial member `name` of a new cluster. */
export function initialMemberIdentity(config: ClusterConfig, name: string): DataIdentity {
  const { id } = must(initialMembersOf(config).find((member) => member.name === name));
  return { clusterId: clusterIdOf(config), memberId: id, name, configId: nameBasedClusterId(config) };
}

/**
 * Returns how to connect to a member, using its first peer URL. Returns undefined if that is missing or
 * invalid.
 */
export function peerOf({ peerUrls, user }: ClusterMember): Peer | undefined {
  const address = peerUrls[0] === undefined ? undefined : addressOf(peerUrls[0]);
  return address && { address, user };
}

export function addressesOf(members: readonly ClusterMember[]): readonly Address[] {
  return members.flatMap((member) => peerOf(member)?.address ?? []);
}

/**
 * Parses a URL such as `http://host:port`, `https://[::1]:port` or `unix:///run/etcd.sock`. Returns undefined
 * for any other form. As in etcd, `unix://host:port` is the file `host:port` in the working directory.
 */
export function addressOf(url: string): Address | undefined {
  const path = /^unixs?:\/\/([^\s?#]*[^\s?#/])\/?$/.exec(url)?.[1];
  if (path !== undefined) return { host: /^\.?\//.test(path) ? path : `./${path}`, port: 0 };
  const found = /^https?:\/\/(?:\[([0-9a-fA-F:.]+)\]|([^/:[\]]+)):(\d{1,5})\/?$/.exec(url);
  if (found === null || Number(found[3]) > 65_535) return undefined;
  return { host: (found[1] ?? found[2])!, port: Number(found[3]) };
}
