import { matchesLabelSelector } from '../api/meta/selector.ts';
import { isSidecar } from '../api/pods/all-containers.ts';
import type { Namespace } from '../api/types/core.ts';
import type { Pod } from '../api/types/pod.ts';
import type { NetworkPolicy, PolicyPeer, PolicyPort } from '../api/types/networking.ts';
import { compareStrings } from '../base/order.ts';
import { addressInName, cmd, joinValues, protocolKeywords } from '../linux/command-text.ts';
import type { CommandText } from '../linux/command-text.ts';
import {
  outermostPrefixes,
  parseIpAddress,
  parseIpPrefix,
  parseName,
  parsePort,
  parseProtocol,
} from '../linux/command-values.ts';
import type { IpAddress, IpPrefix } from '../linux/command-values.ts';
import { familyOf, nftFamilies } from '../linux/nft-family.ts';
import type { NftFamily } from '../linux/nft-family.ts';
import type { NftObjects } from '../linux/nft-objects.ts';
import { skipInto } from '../linux/skipped-values.ts';
import type { Skip, SkippedValue } from '../linux/skipped-values.ts';

export const tableName = cmd`network-policy`;
/**
 * Policies with longer names are identified by UID, because nft rejects the whole table if a chain name
 * exceeds 255 characters.
 */
const nameLengthMax = 128;

export interface PolicyInputs {
  readonly policies: readonly NetworkPolicy[];
  /** All pods in the cluster, because any of them can be a peer. */
  readonly pods: readonly Pod[];
  readonly namespaces: readonly Namespace[];
}

/** A pod with its own addresses. Host-network pods share the node's, so policies do not apply to them. */
interface NetworkedPod {
  readonly pod: Pod;
  readonly ips: readonly IpAddress[];
}

type Direction = 'ingress' | 'egress';

/** The packets that rules are for: the prefixes of their chains and maps, and the fields of the connection's two ends. */
interface PacketFields extends Readonly<Record<Direction, CommandText>> {
  readonly client: CommandText;
  readonly server: CommandText;
  readonly serverPort: CommandText;
}

const requestFields: PacketFields = {
  ingress: cmd`ingress`,
  egress: cmd`egress`,
  client: cmd`saddr`,
  server: cmd`daddr`,
  serverPort: cmd`dport`,
};

const replyFields: PacketFields = {
  ingress: cmd`reply-ingress`,
  egress: cmd`reply-egress`,
  client: cmd`daddr`,
  server: cmd`saddr`,
  serverPort: cmd`sport`,
};

/** One policy rule as nftables matches. Every combination of a peer match and a port match is allowed. */
interface Allowance {
  readonly peerMatches: readonly CommandText[];
  readonly portMatches: readonly CommandText[];
}

/**
 * Above this many peer and port combinations, the ports get their own chain. Otherwise a policy of a few
 * kilobytes could produce millions of rules.
 */
const pairsMax = 64;

/**
 * Translates the policies into nftables objects for one node. Each policy becomes a chain that accepts what
 * it allows. Each selected pod gets a chain that jumps to its policies and then drops, and a map leads from
 * the pod's address to that chain. Pods that no policy selects are not in the map. Invalid values are left
 * out and appended to `skipped`.
 */
export function policyObjects(
  inputs: PolicyInputs,
  nodeName: string,
  skipped: SkippedValue[] = [],
  fields = requestFields,
): NftObjects {
  const chains = new Map<CommandText, readonly CommandText[]>();
  const elements = new Map<CommandText, CommandText>();
  const index = new PeerIndex(inputs, skipped);
  const policies = inputs.policies
    .flatMap((policy) => {
      const { namespace, name, uid } = policy.metadata;
      const skip = skipInto(skipped, `NetworkPolicy ${namespace}/${name}`);
      const id = chainIdOf(policy) ?? skip('uid', uid, 'not usable in a chain name');
      return id === undefined ? [] : [{ policy, id, skip }];
    })
    .toSorted((a, b) => compareStrings(a.id, b.id));
  for (const direction of ['ingress', 'egress'] as const) {
    const keyword = fields[direction];
    const chainsByIp = new Map<IpAddress, CommandText[]>();
    for (const { policy, id, skip } of policies) {
      if (!restricts(policy, direction)) continue;
      const selected = index
        .podsIn(policy.metadata.namespace ?? '', policy.spec?.podSelector ?? {})
        .filter(({ pod }) => pod.spec.nodeName === nodeName);
      const ips = selected.flatMap((pod) => pod.ips);
      if (ips.length === 0) continue;
      const chain = cmd`${keyword}/${id}`;
      for (const family of nftFamilies) {
        const own = ips.filter((ip) => isOfFamily(family, ip));
        if (own.length === 0) continue;
        const rules = allowances(policy, direction, { ...family, ...fields }, selected, index, skip).flatMap(
          ({ peerMatches, portMatches }, i) => {
            const accepts = portMatches.map((port) => cmd`${port}accept`);
            if (peerMatches.length * portMatches.length <= pairsMax)
              return peerMatches.flatMap((peerMatch) => accepts.map((accept) => cmd`${peerMatch}${accept}`));
            chains.set(qualifiedName(family, cmd`${chain}/${i}`), accepts);
            return peerMatches.map((peerMatch) => cmd`${peerMatch}jump ${chain}/${i}`);
          },
        );
        chains.set(qualifiedName(family, chain), rules);
      }
      for (const ip of ips) chainsByIp.getOrInsert(ip, []).push(chain);
    }
    for (const [ip, own] of chainsByIp) {
      const family = familyOf(ip);
      const chain = cmd`${keyword}-of/${addressInName(ip)}`;
      chains.set(qualifiedName(family, chain), [...own.map((each) => cmd`jump ${each}`), cmd`drop`]);
      elements.set(cmd`${qualifiedName(family, cmd`${keyword}-pods`)} { ${ip}`, cmd`goto ${chain}`);
    }
  }
  return { sets: new Map(), chains, elements, shared: [] };
}

/** Like `policyObjects`, for the replies of connections: they pass if the connection is allowed. */
export function replyObjects(inputs: PolicyInputs, nodeName: string): NftObjects {
  return policyObjects(inputs, nodeName, [], replyFields);
}

function allowances(
  { spec, metadata }: NetworkPolicy,
  direction: Direction,
  family: NftFamily & PacketFields,
  selected: readonly NetworkedPod[],
  index: PeerIndex,
  skip: Skip,
): readonly Allowance[] {
  const rules =
    direction === 'ingress'
      ? (spec?.ingress ?? []).map(({ from, ports }) => ({ peers: from, ports }))
      : (spec?.egress ?? []).map(({ to, ports }) => ({ peers: to, ports }));
  const side = cmd`${family.table} ${direction === 'ingress' ? family.client : family.server}`;
  return rules.map(({ peers = [], ports = [] }) => {
    const pods = index.peersOf(metadata.namespace ?? '', peers);
    const peerMatches =
      peers.length === 0
        ? [cmd``]
        : [
            ...matchOf(
              side,
              pods.flatMap(({ ips }) => ips).filter((ip) => isOfFamily(family, ip)),
            ),
            ...peers.flatMap(({ ipBlock }) => blockMatch(side, family, ipBlock, skip)),
          ];
    // A named port is resolved on the destination: the selected pods for ingress, and the peers for egress.
    const mayReachAnyPod = peers.length === 0 || peers.some(({ ipBlock }) => ipBlock !== undefined);
    const listeners = direction === 'ingress' ? selected : mayReachAnyPod ? index.all : pods;
    const portMatches =
      ports.length === 0 ? [cmd``] : ports.flatMap((port) => portMatch(port, family, listeners, skip));
    return { peerMatches, portMatches };
  });
}

function matchOf(side: CommandText, values: readonly (IpAddress | CommandText)[]): readonly CommandText[] {
  if (values.length === 0) return [];
  return [cmd`${side} { ${joinValues([...new Set(values)].toSorted(compareStrings), ', ')} } `];
}

function blockMatch(
  side: CommandText,
  family: NftFamily,
  block: PolicyPeer['ipBlock'],
  skip: Skip,
): readonly CommandText[] {
  if (block === undefined) return [];
  const cidr = parseIpPrefix(block.cidr) ?? skip('ipBlock.cidr', block.cidr, 'not a CIDR');
  if (cidr === undefined || !isOfFamily(family, cidr)) return [];
  const except: IpPrefix[] = [];
  for (const text of block.except ?? []) {
    const prefix = parseIpPrefix(text);
    if (prefix === undefined || !isOfFamily(family, prefix)) {
      // Skipping only the exception would allow more than the policy does.
      skip('ipBlock.except', text, `not a CIDR of the family of ${cidr}, so the whole ipBlock is skipped`);
      return [];
    }
    except.push(prefix);
  }
  const others =
    except.length === 0 ? cmd`` : cmd`${side} != { ${joinValues(outermostPrefixes(except), ', ')} } `;
  return [cmd`${side} ${cidr} ${others}`];
}

function portMatch(
  { port, endPort, protocol: given = 'TCP' }: PolicyPort,
  family: NftFamily & PacketFields,
  listeners: readonly NetworkedPod[],
  skip: Skip,
): readonly CommandText[] {
  const protocol = parseProtocol(given) ?? skip('protocol', given, 'not TCP, UDP or SCTP');
  if (protocol === undefined) return [];
  const keyword = protocolKeywords[protocol];
  const field = cmd`${keyword} ${family.serverPort}`;
  if (port === undefined) return [cmd`meta l4proto ${keyword} `];
  if (typeof port === 'number') {
    const [first, last] = [parsePort(port), parsePort(endPort ?? port)];
    if (first === undefined || last === undefined || last < first) {
      skip('port', endPort === undefined ? port : `${port}-${endPort}`, 'not a port or port range');
      return [];
    }
    return [first === last ? cmd`${field} ${first} ` : cmd`${field} ${first}-${last} `];
  }
  const destinations = listeners.flatMap(({ pod, ips }) =>
    [...pod.spec.containers, ...(pod.spec.initContainers ?? []).filter(isSidecar)]
      .flatMap(({ ports = [] }) => ports)
      .filter((each) => each.name === port && (each.protocol ?? 'TCP') === protocol)
      .flatMap(
        ({ containerPort }) =>
          parsePort(containerPort) ??
          skip(`port ${port} of pod ${pod.metadata.name}`, containerPort, 'not a port') ??
          [],
      )
      .flatMap((number) => ips.filter((ip) => isOfFamily(family, ip)).map((ip) => cmd`${ip} . ${number}`)),
  );
  return matchOf(cmd`${family.table} ${family.server} . ${field}`, destinations);
}

/** Looks up pods by namespace and labels. */
class PeerIndex {
  readonly all: readonly NetworkedPod[];
  readonly #byNamespace = new Map<string, NetworkedPod[]>();
  readonly #namespaces: readonly Namespace[];

  constructor({ pods, namespaces }: PolicyInputs, skipped: SkippedValue[]) {
    this.all = pods.flatMap((pod) => {
      const { podIP, podIPs = podIP === undefined ? [] : [{ ip: podIP }], phase } = pod.status ?? {};
      const isTerminal = phase === 'Succeeded' || phase === 'Failed';
      if (pod.spec.hostNetwork === true || isTerminal || podIPs.length === 0) return [];
      const skip = skipInto(skipped, `Pod ${pod.metadata.namespace}/${pod.metadata.name}`);
      const ips = podIPs.flatMap(
        ({ ip }) => parseIpAddress(ip) ?? skip('podIPs', ip, 'not an IP address') ?? [],
      );
      return [{ pod, ips }];
    });
    for (const each of this.all) {
      const namespace = each.pod.metadata.namespace ?? '';
      this.#byNamespace.getOrInsert(namespace, []).push(each);
    }
    this.#namespaces = namespaces;
  }

  podsIn(namespace: string, selector: NonNullable<PolicyPeer['podSelector']>): readonly NetworkedPod[] {
    const pods = this.#byNamespace.get(namespace) ?? [];
    return pods.filter(({ pod }) => matchesLabelSelector(selector, pod.metadata.labels));
  }

  peersOf(ownNamespace: string, peers: readonly PolicyPeer[]): readonly NetworkedPod[] {
    return peers.flatMap(({ podSelector, namespaceSelector, ipBlock }) => {
      if (ipBlock !== undefined) return [];
      const namespaces =
        namespaceSelector === undefined
          ? [ownNamespace]
          : this.#namespaces
              .filter(({ metadata }) => matchesLabelSelector(namespaceSelector, metadata.labels))
              .map(({ metadata }) => metadata.name);
      return namespaces.flatMap((namespace) => this.podsIn(namespace, podSelector ?? {}));
    });
  }
}

/**
 * Reports whether the policy restricts a direction. Without `policyTypes`, it restricts ingress, and also
 * egress if it has egress rules.
 */
export function restricts({ spec }: NetworkPolicy, direction: Direction): boolean {
  const types = spec?.policyTypes ?? ['Ingress', ...((spec?.egress ?? []).length > 0 ? ['Egress'] : [])];
  return types.includes(direction === 'ingress' ? 'Ingress' : 'Egress');
}

/** Identifies a policy in chain names: by namespace and name if nftables accepts them, otherwise by UID. */
function chainIdOf({ metadata }: NetworkPolicy): CommandText | undefined {
  const [namespace, name, uid] = [metadata.namespace, metadata.name, metadata.uid].map(parseName);
  if (namespace !== undefined && name !== undefined && name.length <= nameLengthMax)
    return cmd`${namespace}/${name}`;
  return uid === undefined ? undefined : cmd`${uid}`;
}

function isOfFamily(family: NftFamily, address: IpAddress | IpPrefix): boolean {
  return familyOf(address).table === family.table;
}

function qualifiedName({ table }: NftFamily, name: CommandText): CommandText {
  return cmd`${table} ${tableName} ${name}`;
}
