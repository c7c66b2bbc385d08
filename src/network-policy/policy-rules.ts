import { outermostCidrs } from '../api/ip.ts';
import { matchesLabelSelector } from '../api/selector.ts';
import type { Namespace, Pod } from '../api/types.ts';
import type { NetworkPolicy, PolicyPeer, PolicyPort } from '../api/types/networking.ts';
import { compareStrings } from '../base/order.ts';
import { nftFamilies } from '../linux/nft-family.ts';
import type { NftFamily } from '../linux/nft-family.ts';
import type { NftObjects } from '../linux/nft-objects.ts';

export const tableName = 'network-policy';
/** A policy with a longer name is known by its uid: for one chain's name of more than 255 characters nft refuses the whole table. */
const nameLengthMax = 128;

export interface PolicyWorld {
  readonly policies: readonly NetworkPolicy[];
  /** Of the whole cluster: they are whom policies let in. */
  readonly pods: readonly Pod[];
  readonly namespaces: readonly Namespace[];
}

/** A pod that has an address of its own. Those on the host's network have the node's: no policy is about them. */
interface NetworkedPod {
  readonly pod: Pod;
  readonly ips: readonly string[];
}

type Direction = 'ingress' | 'egress';

/** One rule of a policy as matches: each of `whom` is let to each of `where`. */
interface Allowance {
  readonly whom: readonly string[];
  readonly where: readonly string[];
}

/** With more pairs the ports get a chain of their own: a policy of some kilobytes would make millions of rules. */
const pairsMax = 64;

/**
 * What the policies are in nftables on one node. A policy is a chain that accepts what it allows; a pod that is selected is a chain that
 * asks each of its policies and drops what none has accepted; a map leads from a pod's address to its chain. A pod that no policy selects
 * is in no map.
 */
export function policyObjects(world: PolicyWorld, nodeName: string): NftObjects {
  const chains = new Map<string, readonly string[]>();
  const elements = new Map<string, string>();
  const index = new PeerIndex(world);
  const policies = world.policies.toSorted((a, b) => compareStrings(nameOf(a), nameOf(b)));
  for (const direction of ['ingress', 'egress'] as const) {
    const asked = new Map<string, string[]>();
    for (const policy of policies) {
      if (!isAbout(policy, direction)) continue;
      const selected = index
        .podsIn(policy.metadata.namespace ?? '', policy.spec?.podSelector ?? {})
        .filter(({ pod }) => pod.spec.nodeName === nodeName);
      const ips = selected.flatMap((pod) => pod.ips);
      if (ips.length === 0) continue;
      const chain = `${direction}/${nameOf(policy)}`;
      for (const family of nftFamilies) {
        const own = ips.filter((ip) => isOf(family, ip));
        if (own.length === 0) continue;
        const rules = allowances(policy, direction, family, selected, index).flatMap(({ whom, where }, i) => {
          const accepts = where.map((port) => `${port}accept`);
          if (whom.length * where.length <= pairsMax)
            return whom.flatMap((who) => accepts.map((accept) => who + accept));
          chains.set(place(family, `${chain}/${i}`), accepts);
          return whom.map((who) => `${who}jump ${chain}/${i}`);
        });
        chains.set(place(family, chain), rules);
      }
      for (const ip of ips) asked.set(ip, [...(asked.get(ip) ?? []), chain]);
    }
    for (const [ip, own] of asked) {
      const family = nftFamilies.find((each) => isOf(each, ip))!;
      const chain = `${direction}-of/${ip.replaceAll(':', '_')}`;
      chains.set(place(family, chain), [...own.map((each) => `jump ${each}`), 'drop']);
      elements.set(`${place(family, `${direction}-pods`)} { ${ip}`, `goto ${chain}`);
    }
  }
  return { sets: new Map(), chains, elements, shared: [] };
}

function allowances(
  { spec, metadata }: NetworkPolicy,
  direction: Direction,
  family: NftFamily,
  selected: readonly NetworkedPod[],
  index: PeerIndex,
): readonly Allowance[] {
  const rules =
    direction === 'ingress'
      ? (spec?.ingress ?? []).map(({ from, ports }) => ({ peers: from, ports }))
      : (spec?.egress ?? []).map(({ to, ports }) => ({ peers: to, ports }));
  const side = `${family.table} ${direction === 'ingress' ? 'saddr' : 'daddr'}`;
  return rules.map(({ peers = [], ports = [] }) => {
    const pods = index.peersOf(metadata.namespace ?? '', peers);
    const whom =
      peers.length === 0
        ? ['']
        : [
            ...matchOf(
              side,
              pods.flatMap(({ ips }) => ips).filter((ip) => isOf(family, ip)),
            ),
            ...peers.flatMap(({ ipBlock }) => blockMatch(side, family, ipBlock)),
          ];
    // The name of a port is that of whoever listens: the selected pods, or those that are spoken to.
    const listeners = direction === 'ingress' ? selected : peers.length === 0 ? index.all : pods;
    const where = ports.length === 0 ? [''] : ports.flatMap((port) => portMatch(port, family, listeners));
    return { whom, where };
  });
}

function matchOf(side: string, ips: readonly string[]): readonly string[] {
  return ips.length === 0 ? [] : [`${side} { ${[...new Set(ips)].toSorted(compareStrings).join(', ')} } `];
}

function blockMatch(side: string, family: NftFamily, block: PolicyPeer['ipBlock']): readonly string[] {
  if (block === undefined || !isOf(family, block.cidr)) return [];
  const { cidr, except = [] } = block;
  const others = except.length === 0 ? '' : `${side} != { ${outermostCidrs(except).join(', ')} } `;
  return [`${side} ${cidr} ${others}`];
}

function portMatch(
  { port, endPort, protocol = 'TCP' }: PolicyPort,
  family: NftFamily,
  listeners: readonly NetworkedPod[],
): readonly string[] {
  const name = protocol.toLowerCase();
  if (port === undefined) return [`meta l4proto ${name} `];
  if (typeof port === 'number')
    return [`${name} dport ${port}${endPort === undefined ? '' : `-${endPort}`} `];
  const places = listeners.flatMap(({ pod, ips }) =>
    pod.spec.containers
      .flatMap(({ ports = [] }) => ports)
      .filter((each) => each.name === port && (each.protocol ?? 'TCP') === protocol)
      .flatMap(({ containerPort }) =>
        ips.filter((ip) => isOf(family, ip)).map((ip) => `${ip} . ${containerPort}`),
      ),
  );
  return places.length === 0
    ? []
    : [
        `${family.table} daddr . ${name} dport { ${[...new Set(places)].toSorted(compareStrings).join(', ')} } `,
      ];
}

/** Pods by namespace, and namespaces by their labels. */
class PeerIndex {
  readonly all: readonly NetworkedPod[];
  readonly #byNamespace = new Map<string, NetworkedPod[]>();
  readonly #namespaces: readonly Namespace[];

  constructor({ pods, namespaces }: PolicyWorld) {
    this.all = pods.flatMap((pod) => {
      const { podIP, podIPs = podIP === undefined ? [] : [{ ip: podIP }], phase } = pod.status ?? {};
      const isOver = phase === 'Succeeded' || phase === 'Failed';
      if (pod.spec.hostNetwork === true || isOver || podIPs.length === 0) return [];
      return [{ pod, ips: podIPs.map(({ ip }) => ip) }];
    });
    for (const each of this.all) {
      const namespace = each.pod.metadata.namespace ?? '';
      const group = this.#byNamespace.get(namespace);
      if (group === undefined) this.#byNamespace.set(namespace, [each]);
      else group.push(each);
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

/** Without types a policy is about what comes in, and about what goes out if it has rules for that. */
function isAbout({ spec }: NetworkPolicy, direction: Direction): boolean {
  const types = spec?.policyTypes ?? ['Ingress', ...((spec?.egress ?? []).length > 0 ? ['Egress'] : [])];
  return types.includes(direction === 'ingress' ? 'Ingress' : 'Egress');
}

function nameOf({ metadata }: NetworkPolicy): string {
  return metadata.name.length > nameLengthMax ? metadata.uid : `${metadata.namespace}/${metadata.name}`;
}

function isOf({ table }: NftFamily, address: string): boolean {
  return address.includes(':') === (table === 'ip6');
}

function place({ table }: NftFamily, name: string): string {
  return `${table} ${tableName} ${name}`;
}
