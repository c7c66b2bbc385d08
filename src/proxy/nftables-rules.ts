import { addressInName, cmd, joinValues, protocolKeywords } from '../linux/command-text.ts';
import type { CommandText } from '../linux/command-text.ts';
import { isIpv6, outermostPrefixes } from '../linux/command-values.ts';
import type { IpAddress, IpPrefix, Port } from '../linux/command-values.ts';
import { familyOf } from '../linux/nft-family.ts';
import type { NftObjects } from '../linux/nft-objects.ts';
import type { ProxyEndpoint, ProxyRule } from './proxy-rule.ts';

export const tableName = cmd`kube-proxy`;

/**
 * Translates a rule into nftables objects. Each Service port gets a chain with one rule per endpoint: of
 * three endpoints, the first is chosen with probability 1/3 and the second with 1/2 of the remainder. A map
 * is not used for the choice, because nft reads every map in the table before each change, which is slow with
 * thousands of Services.
 */
export function nftObjectsOf(rule: ProxyRule, podCidrs: readonly IpPrefix[]): NftObjects {
  const { clusterIP, port, endpoints, affinitySeconds, hasOnlyRemoteEndpoints, externalAccess } = rule;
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
      // The name has the timeout, because the kernel cannot replace a set that rules still use.
      const clients = cmd`clients-${id}/${addressInName(ip)}/${target}/${affinitySeconds}s`;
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
  /**
   * Maps an address and port, or a node port if `from` is undefined, to `chain`. Without a chain, the verdict
   * is `otherwise`.
   */
  const route = (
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
  route(clusterIP, port, service, hasOnlyRemoteEndpoints === true ? cmd`drop` : rejectVerdict);
  if (externalAccess === undefined) return { sets, chains, elements, shared: [...shared] };

  const { localEndpoints, nodePort, ips, restricted } = externalAccess;
  const external = externalAccess.endpoints.length > 0 ? cmd`external-${id}` : undefined;
  if (external !== undefined) {
    const isSame = JSON.stringify(externalAccess.endpoints) === JSON.stringify(endpoints);
    const cluster = isSame ? cmd`service-${id}` : cmd`cluster-${id}`;
    if (!isSame) chains.set(name(cluster), choose(externalAccess.endpoints));
    const pods = podCidrs.filter((cidr) => familyOf(cidr).table === table);
    chains.set(
      name(external),
      localEndpoints === undefined
        ? [cmd`jump mark-for-masquerade`, cmd`goto ${cluster}`]
        : [
            ...(pods.length > 0 ? [cmd`${table} saddr ${setOf(pods)} goto ${cluster}`] : []),
            cmd`fib saddr type local jump mark-for-masquerade`,
            cmd`fib saddr type local goto ${cluster}`,
            // Load balancers avoid this node. Drop other clients' packets, so that they try another node.
            ...(localEndpoints.length > 0 ? choose(localEndpoints) : [cmd`drop`]),
          ],
    );
  }
  if (nodePort !== undefined) route(undefined, nodePort, external, rejectVerdict);
  for (const ip of ips) route(ip, port, external, rejectVerdict);
  if (restricted !== undefined) {
    const { sourceRanges } = restricted;
    const firewall = cmd`firewall-${id}`;
    chains.set(name(firewall), [
      sourceRanges.length > 0 ? cmd`${table} saddr != ${setOf(sourceRanges)} drop` : cmd`drop`,
    ]);
    for (const ip of restricted.ips) {
      elements.set(cmd`${name(cmd`firewalls`)} { ${ip} . ${protocol} . ${port}`, cmd`goto ${firewall}`);
    }
  }
  return { sets, chains, elements, shared: [...shared] };
}

const rejectVerdict = cmd`goto refuse`;

/** Formats one CIDR as itself and several as an anonymous set. */
function setOf(cidrs: readonly IpPrefix[]): CommandText {
  const prefixes = outermostPrefixes(cidrs);
  return prefixes.length === 1 ? cmd`${prefixes[0]!}` : cmd`{ ${joinValues(prefixes, ', ')} }`;
}
