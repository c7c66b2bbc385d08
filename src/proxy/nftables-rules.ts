import { addressInName, cmd, joinValues, protocolKeywords } from '../linux/command-text.ts';
import type { CommandText } from '../linux/command-text.ts';
import { isIpv6, outermostPrefixes } from '../linux/command-values.ts';
import type { IpAddress, IpPrefix, Port } from '../linux/command-values.ts';
import { familyOf } from '../linux/nft-family.ts';
import type { NftObjects } from '../linux/nft-objects.ts';
import type { ProxyEndpoint, ProxyRule } from './proxy-table.ts';

export const tableName = cmd`kube-proxy`;

/**
 * A chain for each port of a service, one rule for each endpoint: the first of three is taken by one in three packets, the second by
 * half of the others. No map for the choice: nft reads every map of the table before each change, and five thousand services have as
 * many.
 */
export function nftObjectsOf(rule: ProxyRule, podCidrs: readonly IpPrefix[]): NftObjects {
  const { clusterIP, port, endpoints, affinitySeconds, isElsewhere, entrance } = rule;
  const { table, address } = familyOf(clusterIP);
  const protocol = protocolKeywords[rule.protocol];
  const id = cmd`${protocol}/${addressInName(clusterIP)}/${port}`;
  const name = (object: CommandText): CommandText => cmd`${table} ${tableName} ${object}`;
  const sets = new Map<CommandText, CommandText>();
  const chains = new Map<CommandText, readonly CommandText[]>();
  const elements = new Map<CommandText, CommandText>();
  const shared = new Set([cmd`${name(cmd`cluster-ips`)} { ${clusterIP}`]);

  const choose = (from: readonly ProxyEndpoint[]): readonly CommandText[] => {
    const targets = from.map((endpoint) => {
      const { ip, port: target, isLocal } = endpoint;
      if (isLocal === true) shared.add(cmd`${name(cmd`hairpins`)} { ${ip} . ${ip}`);
      const to = cmd`meta l4proto ${protocol} dnat to ${isIpv6(ip) ? cmd`[${ip}]` : ip}:${target}`;
      if (affinitySeconds === undefined) return { known: [], to };
      const clients = cmd`clients-${id}/${addressInName(ip)}/${target}`;
      sets.set(
        name(clients),
        cmd`{ type ${address}; size 65535; flags dynamic,timeout; timeout ${affinitySeconds}s; }`,
      );
      const remember = cmd`update @${clients} { ${table} saddr }`;
      return { known: [cmd`${table} saddr @${clients} ${remember} ${to}`], to: cmd`${remember} ${to}` };
    });
    return [
      ...targets.flatMap(({ known }) => known),
      ...targets.map(({ to }, i) =>
        i === targets.length - 1 ? to : cmd`numgen random mod ${targets.length - i} 0 ${to}`,
      ),
    ];
  };
  /** From an address and port, or a port of the node (no address), to a chain; without one to what becomes of it instead. */
  const lead = (
    from: IpAddress | undefined,
    at: Port,
    chain: CommandText | undefined,
    otherwise: CommandText,
  ): void => {
    const map = cmd`${chain === undefined ? cmd`no-endpoint-` : cmd``}${from === undefined ? cmd`nodeports` : cmd`services`}`;
    const key = cmd`${from === undefined ? cmd`` : cmd`${from} . `}${protocol} . ${at}`;
    elements.set(cmd`${name(map)} { ${key}`, chain === undefined ? otherwise : cmd`goto ${chain}`);
  };

  const service = endpoints.length > 0 ? cmd`service-${id}` : undefined;
  if (service !== undefined) chains.set(name(service), choose(endpoints));
  lead(clusterIP, port, service, isElsewhere === true ? cmd`drop` : refuse);
  if (entrance === undefined) return { sets, chains, elements, shared: [...shared] };

  const { localEndpoints, nodePort, ips, guarded } = entrance;
  const external = entrance.endpoints.length > 0 ? cmd`external-${id}` : undefined;
  if (external !== undefined) {
    const isSame = JSON.stringify(entrance.endpoints) === JSON.stringify(endpoints);
    const cluster = isSame ? cmd`service-${id}` : cmd`cluster-${id}`;
    if (!isSame) chains.set(name(cluster), choose(entrance.endpoints));
    const pods = podCidrs.filter((cidr) => familyOf(cidr).table === table);
    chains.set(
      name(external),
      localEndpoints === undefined
        ? [cmd`jump mark-for-masquerade`, cmd`goto ${cluster}`]
        : [
            ...(pods.length > 0 ? [cmd`${table} saddr ${setOf(pods)} goto ${cluster}`] : []),
            cmd`fib saddr type local jump mark-for-masquerade`,
            cmd`fib saddr type local goto ${cluster}`,
            // A balancer sends nothing here; others shall try another node.
            ...(localEndpoints.length > 0 ? choose(localEndpoints) : [cmd`drop`]),
          ],
    );
  }
  if (nodePort !== undefined) lead(undefined, nodePort, external, refuse);
  for (const ip of ips) lead(ip, port, external, refuse);
  if (guarded !== undefined) {
    const { sourceRanges } = guarded;
    const firewall = cmd`firewall-${id}`;
    chains.set(name(firewall), [
      sourceRanges.length > 0 ? cmd`${table} saddr != ${setOf(sourceRanges)} drop` : cmd`drop`,
    ]);
    for (const ip of guarded.ips) {
      elements.set(cmd`${name(cmd`firewalls`)} { ${ip} . ${protocol} . ${port}`, cmd`goto ${firewall}`);
    }
  }
  return { sets, chains, elements, shared: [...shared] };
}

const refuse = cmd`goto refuse`;

/** One block as it is, several as a set. */
function setOf(cidrs: readonly IpPrefix[]): CommandText {
  const prefixes = outermostPrefixes(cidrs);
  return prefixes.length === 1 ? cmd`${prefixes[0]!}` : cmd`{ ${joinValues(prefixes, ', ')} }`;
}
