import { servedIngressOf } from '../api/services/suspect-addresses.ts';
import { compareStrings } from '../base/order.ts';
import type { EndpointSlice, Service, ServicePort } from '../api/types/service.ts';
import { groupByService } from '../api/services/endpoint-slices.ts';
import { isIpv6, parseIpAddress, parseIpPrefix, parsePort, parseProtocol } from '../linux/command-values.ts';
import type { IpAddress, IpPrefix } from '../linux/command-values.ts';
import { skipInto } from '../linux/skipped-values.ts';
import type { Skip, SkippedValue } from '../linux/skipped-values.ts';
import { withoutConflicts, type IsReserved } from './address-conflicts.ts';
import { selectEndpoints } from './endpoint-selection.ts';
import type { NodeTopology } from './endpoint-selection.ts';
import type { ExternalAccess, ProxyRule } from './proxy-rule.ts';

/** The rules of one node, sorted by key. */
export type ProxyTable = readonly ProxyRule[];

export interface ProxyTableChange {
  /** Added and changed rules. */
  readonly set: readonly ProxyRule[];
  /** The keys of removed rules. */
  readonly removed: readonly string[];
}

/** The API's default of sessionAffinityConfig.clientIP.timeoutSeconds. */
const affinitySecondsDefault = 10_800;
/** The API's limit for the same field. */
const affinitySecondsMax = 86_400;

/** The predecessor of `loadBalancerSourceRanges`, which Helm charts still use. */
const sourceRangesAnnotation = 'service.beta.kubernetes.io/load-balancer-source-ranges';

/** Caches rules by Service key. An entry is reused while the Service and its slices are the same objects. */
export type BuiltRules = Map<
  string,
  { readonly from: readonly unknown[]; readonly rules: ProxyTable; readonly skipped: readonly SkippedValue[] }
>;

/**
 * Builds the table of one node, independent of the order of the inputs. Values that cannot be applied are
 * left out and appended to `skipped`.
 */
export function buildProxyTable(
  services: readonly Service[],
  slices: readonly EndpointSlice[],
  topology: NodeTopology = { nodeName: '' },
  built: BuiltRules = new Map(),
  skipped: SkippedValue[] = [],
  isReserved?: IsReserved,
): ProxyTable {
  const slicesByService = groupByService(slices);
  const rules = new Map<string, ProxyRule>();
  const names = new Set<string>();
  for (const service of services.toSorted(byName)) {
    const name = `${service.metadata.namespace}/${service.metadata.name}`;
    const own = slicesByService.get(name) ?? [];
    const from = [service, topology.zone, topology.avoidedNodes, ...own];
    let entry = built.get(name);
    if (entry?.from.length !== from.length || !entry.from.every((each, i) => each === from[i])) {
      const found: SkippedValue[] = [];
      const skip = skipInto(found, `Service ${name}`);
      entry = { from, rules: rulesOf(service, name, own, topology, skip), skipped: found };
      built.set(name, entry);
    }
    names.add(name);
    for (const value of entry.skipped) skipped.push(value);
    for (const rule of entry.rules) {
      // Two Services never share an address, but stale caches can make it appear so.
      rules.getOrInsert(rule.key, rule);
    }
  }
  for (const name of built.keys()) if (!names.has(name)) built.delete(name);
  return withoutConflicts([...rules.values()], skipped, isReserved).toSorted((a, b) =>
    compareStrings(a.key, b.key),
  );
}

/**
 * Returns the change that turns `before` into `after`. It includes `uncertainKeys` even if their rules are
 * equal.
 */
export function diffProxyTables(
  before: ProxyTable,
  after: ProxyTable,
  uncertainKeys: ReadonlySet<string> = new Set(),
): ProxyTableChange {
  const known = new Map(before.map((rule) => [rule.key, rule]));
  const desiredKeys = new Set(after.map((rule) => rule.key));
  return {
    set: after.filter((rule) => {
      const old = known.get(rule.key);
      return uncertainKeys.has(rule.key) || (old !== rule && JSON.stringify(old) !== JSON.stringify(rule));
    }),
    removed: [...new Set([...known.keys(), ...uncertainKeys])].filter((key) => !desiredKeys.has(key)),
  };
}

function rulesOf(
  service: Service,
  name: string,
  slices: readonly EndpointSlice[],
  topology: NodeTopology,
  skip: Skip,
): ProxyTable {
  const { clusterIP = '', type, ports = [] } = service.spec;
  if (type === 'ExternalName' || clusterIP === '' || clusterIP === 'None') return [];
  const { clusterIPs = [clusterIP] } = service.spec;
  return parseAddresses('clusterIPs', clusterIPs, skip).flatMap((ip) => {
    const ofFamily = slices.filter(({ addressType }) => addressType === (isIpv6(ip) ? 'IPv6' : 'IPv4'));
    return ports.flatMap((port) => ruleOf(service, name, ip, port, ofFamily, topology, skip) ?? []);
  });
}

function ruleOf(
  service: Service,
  name: string,
  clusterIP: IpAddress,
  servicePort: ServicePort,
  slices: readonly EndpointSlice[],
  topology: NodeTopology,
  skip: Skip,
): ProxyRule | undefined {
  const protocol = parseProtocol(servicePort.protocol ?? 'TCP');
  if (protocol === undefined) return skip('protocol', servicePort.protocol, 'not TCP, UDP or SCTP');
  const port = parsePort(servicePort.port);
  if (port === undefined) return skip('port', servicePort.port, 'not a port');
  const portName = servicePort.name ?? '';
  const { sessionAffinity, internalTrafficPolicy } = service.spec;
  const { cluster, local, suspectIps, avoidedIps } = selectEndpoints(
    portName,
    protocol,
    slices,
    topology,
    skip,
  );
  const endpoints = internalTrafficPolicy === 'Local' ? local : cluster;
  const externalAccess = externalAccessOf(
    service,
    clusterIP,
    servicePort,
    { cluster, local },
    topology,
    skip,
  );
  return {
    key: `${clusterIP}:${port}/${protocol}`,
    service: portName === '' ? name : `${name}:${portName}`,
    clusterIP,
    port,
    protocol,
    ...(sessionAffinity === 'ClientIP' && { affinitySeconds: affinitySecondsOf(service, skip) }),
    endpoints,
    ...(endpoints.length === 0 && cluster.length > 0 && { hasOnlyRemoteEndpoints: true }),
    ...(suspectIps.length > 0 && { suspectIps }),
    ...(avoidedIps.length > 0 && { avoidedIps }),
    ...(externalAccess !== undefined && { externalAccess }),
  };
}

function affinitySecondsOf({ spec }: Service, skip: Skip): number {
  const seconds = spec.sessionAffinityConfig?.clientIP?.timeoutSeconds ?? affinitySecondsDefault;
  if (Number.isInteger(seconds) && seconds > 0 && seconds <= affinitySecondsMax) return seconds;
  skip('timeoutSeconds', seconds, `not between 1 and ${affinitySecondsMax}`);
  return affinitySecondsDefault;
}

function externalAccessOf(
  { metadata, spec, status }: Service,
  clusterIP: IpAddress,
  { nodePort: number = 0, port, protocol = 'TCP' }: ServicePort,
  { cluster, local }: Pick<ReturnType<typeof selectEndpoints>, 'cluster' | 'local'>,
  { addresses }: NodeTopology,
  skip: Skip,
): ExternalAccess | undefined {
  const { externalIPs = [], externalTrafficPolicy } = spec;
  const annotated = metadata.annotations?.[sourceRangesAnnotation]?.trim() ?? '';
  const loadBalancerSourceRanges =
    spec.loadBalancerSourceRanges ?? (annotated === '' ? [] : annotated.split(','));
  const isOfFamily = (address: IpAddress | IpPrefix): boolean => isIpv6(address) === isIpv6(clusterIP);
  // With ipMode Proxy, traffic must pass through the load balancer, so its address is not intercepted.
  const ingress = (spec.type === 'LoadBalancer' ? servedIngressOf(status) : []).flatMap(
    ({ ip, ipMode, ports }) => {
      const isServed = ports?.some((each) => each.port === port && each.protocol === protocol) ?? true;
      if (ip === undefined || ipMode === 'Proxy' || !isServed) return [];
      return ip === addresses?.external ? [ip, addresses.internal] : [ip];
    },
  );
  const balancers = parseAddresses('loadBalancer.ingress', [...new Set(ingress)], skip).filter(isOfFamily);
  const ips = [
    ...new Set([...parseAddresses('externalIPs', externalIPs, skip).filter(isOfFamily), ...balancers]),
  ];
  const nodePort = number === 0 ? undefined : (parsePort(number) ?? skip('nodePort', number, 'not a port'));
  if (nodePort === undefined && ips.length === 0) return undefined;
  // A skipped range admits no client, so the load balancer stays closed even if every range is invalid.
  const sourceRanges = loadBalancerSourceRanges
    .flatMap(
      (range) => parseIpPrefix(range.trim()) ?? skip('loadBalancerSourceRanges', range, 'not a CIDR') ?? [],
    )
    .filter(isOfFamily);
  return {
    ...(nodePort !== undefined && { nodePort }),
    ips,
    ...(loadBalancerSourceRanges.length > 0 &&
      balancers.length > 0 && { restricted: { ips: balancers, sourceRanges } }),
    endpoints: cluster,
    ...(externalTrafficPolicy === 'Local' && { localEndpoints: local }),
  };
}

function parseAddresses(field: string, texts: readonly string[], skip: Skip): readonly IpAddress[] {
  return texts.flatMap((text) => parseIpAddress(text) ?? skip(field, text, 'not an IP address') ?? []);
}

function byName(a: Service, b: Service): number {
  return (
    compareStrings(a.metadata.namespace ?? '', b.metadata.namespace ?? '') ||
    compareStrings(a.metadata.name, b.metadata.name)
  );
}
