import { ipOf, type IpFamily } from '../formats/ip.ts';
import { equalJson, isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsLabelProblems } from '../validation/names.ts';
import type { Resource } from '../meta/resource.ts';
import { ageOf, labelsText, nameOf, none } from './cells.ts';
import { define, withParts } from './define.ts';
import {
  balancerStatusProblems,
  isExternal,
  isHeadless,
  needsHealthCheck,
  serviceUpdateProblems,
  serviceProblems,
  serviceWarnings,
  shortenedLists,
  usesNodePorts,
} from './service-validation.ts';

/** The default timeout of ClientIP session affinity: 3 hours. */
const affinityTimeoutSecondsDefault = 10_800;

/** Services in an IPv4 cluster. The server allocates the cluster IP and node ports after validation. */
export const services: Resource = servicesOf(['IPv4']);

/** Defines Services for a cluster with the given IP families. The first is the default. */
export function servicesOf(families: readonly IpFamily[]): Resource {
  return define('v1', 'services', {
    subresources: ['proxy', 'status'],
    cells: serviceCells,
    nameProblems: dnsLabelProblems,
    allowCreateOnUpdate: true,
    defaults: defaultService,
    newStatus: () => ({ loadBalancer: {} }),
    // Set here rather than as defaults, so that no field manager owns them.
    prepareForCreate: (service) => withAddressesAndFamilies(service, families),
    prepareForUpdate(service, old) {
      const prepared = prepareServiceForUpdate(service, old);
      // Do not fill in a shortened list, so that validation rejects it.
      const isShort = shortenedLists(mapOf(prepared['spec']), mapOf(old['spec'])).length > 0;
      return isShort ? prepared : withAddressesAndFamilies(prepared, families);
    },
    validate: (service) => serviceProblems(service, families).list,
    validateUpdate: (service, old) => serviceUpdateProblems(service, old).list,
    validateStatusUpdate: (service, old) => balancerStatusProblems(service, old).list,
    warnings: serviceWarnings,
  });
}

function defaultService(service: JsonMap): JsonMap {
  const spec = mapOf(service['spec']);
  const sessionAffinity = textOf(spec['sessionAffinity']) || 'None';
  const result: Record<string, unknown> = {
    ...spec,
    type: textOf(spec['type']) || 'ClusterIP',
    sessionAffinity,
  };
  if (sessionAffinity === 'ClientIP') {
    const clientIP = mapOf(mapOf(spec['sessionAffinityConfig'])['clientIP']);
    result['sessionAffinityConfig'] = {
      clientIP: { timeoutSeconds: affinityTimeoutSecondsDefault, ...clientIP },
    };
  } else if (sessionAffinity === 'None') {
    delete result['sessionAffinityConfig'];
  }
  if (isFilled(spec['ports']))
    result['ports'] = listOf(spec['ports']).map((port) => defaultPort(mapOf(port)));
  if (isExternal(result)) result['externalTrafficPolicy'] ??= 'Cluster';
  if (result['type'] === 'LoadBalancer') result['allocateLoadBalancerNodePorts'] ??= true;
  if (result['type'] !== 'ExternalName') result['internalTrafficPolicy'] ??= 'Cluster';
  const status = result['type'] === 'LoadBalancer' && defaultBalancerStatus(service['status']);
  return withParts(service, { spec: result, ...status });
}

function isFilled(value: unknown): boolean {
  return value !== undefined && value !== null && value !== '' && listOf([value].flat()).length > 0;
}

function defaultPort(port: JsonMap): JsonMap {
  const { targetPort } = port;
  const hasTarget = targetPort !== undefined && targetPort !== 0 && targetPort !== '';
  return {
    ...port,
    protocol: textOf(port['protocol']) || 'TCP',
    targetPort: hasTarget ? targetPort : port['port'],
  };
}

function withAddressesAndFamilies(service: JsonMap, configured: readonly IpFamily[]): JsonMap {
  const spec: Record<string, unknown> = { ...mapOf(service['spec']) };
  // `clusterIPs` is derived from the older `clusterIP` field.
  if (isFilled(spec['clusterIP']) && !isFilled(spec['clusterIPs'])) spec['clusterIPs'] = [spec['clusterIP']];
  if (spec['type'] !== 'ExternalName') defaultFamilies(spec, configured);
  return withParts(service, { spec });
}

function defaultFamilies(spec: Record<string, unknown>, configured: readonly IpFamily[]): void {
  // A headless Service without a selector can have endpoints of both families.
  const isHeadlessWithoutSelector = isHeadless(spec) && Object.keys(mapOf(spec['selector'])).length === 0;
  spec['ipFamilyPolicy'] ??= isHeadlessWithoutSelector ? 'RequireDualStack' : 'SingleStack';
  const families = listOf(spec['ipFamilies']).map(textOf);
  for (const ip of listOf(spec['clusterIPs']).map(textOf).slice(families.length)) {
    const family = ipOf(ip)?.family;
    if (family !== undefined) families.push(family);
  }
  if (families.length === 0) families.push(configured[0]!);
  const mayHaveTwo = isHeadlessWithoutSelector || configured.length > 1;
  if (spec['ipFamilyPolicy'] !== 'SingleStack' && mayHaveTwo && families.length === 1) {
    families.push(families[0] === 'IPv4' ? 'IPv6' : 'IPv4');
  }
  spec['ipFamilies'] = families;
}

function defaultBalancerStatus(status: unknown): JsonMap {
  const balancer = mapOf(mapOf(status)['loadBalancer']);
  if (!isFilled(balancer['ingress'])) return {};
  const ingress = listOf(balancer['ingress']).map((item) => {
    const one = mapOf(item);
    return textOf(one['ip']) === '' ? one : { ...one, ipMode: one['ipMode'] ?? 'VIP' };
  });
  return { status: { ...mapOf(status), loadBalancer: { ...balancer, ingress } } };
}

/**
 * Keeps the server-allocated values that an update omits. Drops fields that do not apply to the new type,
 * unless this update changed them.
 */
function prepareServiceForUpdate(service: JsonMap, old: JsonMap): JsonMap {
  const spec: Record<string, unknown> = { ...mapOf(service['spec']) };
  const before = mapOf(old['spec']);
  const dropUnchanged = (...fields: readonly string[]): void => {
    for (const field of fields) if (equalJson(spec[field], before[field])) delete spec[field];
  };
  const isExternalName = spec['type'] === 'ExternalName';
  if (!isExternalName && before['type'] !== 'ExternalName') {
    keepAddresses(spec, before);
    spec['ipFamilyPolicy'] ??= before['ipFamilyPolicy'];
    if (spec['ipFamilyPolicy'] === 'SingleStack' && before['ipFamilyPolicy'] !== 'SingleStack') {
      for (const field of ['clusterIPs', 'ipFamilies']) {
        // Switching to SingleStack keeps the first item, so the client need not remove the second.
        if (equalJson(spec[field], before[field])) spec[field] = listOf(spec[field]).slice(0, 1);
      }
    }
  }
  if (isExternalName && before['type'] !== 'ExternalName') {
    if (textOf(spec['clusterIP']) === '' || spec['clusterIP'] === before['clusterIP']) {
      delete spec['clusterIP'];
      dropUnchanged('clusterIPs');
    }
    dropUnchanged('ipFamilies', 'ipFamilyPolicy', 'internalTrafficPolicy');
  }
  if (usesNodePorts(before)) {
    if (!usesNodePorts(spec)) dropNodePorts(spec, before);
    else if (allocatesNodePorts(spec) && allocatesNodePorts(before)) keepNodePorts(spec, before);
  }
  if (needsHealthCheck(before)) {
    if (needsHealthCheck(spec)) spec['healthCheckNodePort'] ??= before['healthCheckNodePort'];
    else dropUnchanged('healthCheckNodePort');
  }
  if (before['type'] === 'LoadBalancer' && spec['type'] !== 'LoadBalancer') {
    dropUnchanged('allocateLoadBalancerNodePorts', 'loadBalancerClass');
  }
  if (isExternal(before) && !isExternal(spec)) dropUnchanged('externalTrafficPolicy');
  const status =
    spec['type'] === 'LoadBalancer' ? {} : { status: { ...mapOf(service['status']), loadBalancer: {} } };
  return withParts(service, { spec, ...status });
}

function keepAddresses(spec: Record<string, unknown>, before: JsonMap): void {
  if (textOf(spec['clusterIP']) === '' && before['clusterIP'] !== undefined) {
    spec['clusterIP'] = before['clusterIP'];
  }
  if (spec['clusterIP'] === before['clusterIP']) {
    if (!isFilled(spec['clusterIPs'])) spec['clusterIPs'] = before['clusterIPs'];
  } else if (equalJson(spec['clusterIPs'], before['clusterIPs'])) {
    spec['clusterIPs'] = [spec['clusterIP']];
  }
}

function portsOf(spec: JsonMap): readonly JsonMap[] {
  return listOf(spec['ports']).map(mapOf);
}

/** For a type that supports node ports, reports whether they are allocated automatically. */
function allocatesNodePorts(spec: JsonMap): boolean {
  return spec['type'] === 'NodePort' || spec['allocateLoadBalancerNodePorts'] !== false;
}

/** Keeps the allocated node ports, matching ports by name. */
function keepNodePorts(spec: Record<string, unknown>, before: JsonMap): void {
  if (!isFilled(spec['ports'])) return;
  const had = new Map(portsOf(before).map((port) => [textOf(port['name']), port['nodePort']]));
  const used = new Set(portsOf(spec).map((port) => port['nodePort']));
  spec['ports'] = portsOf(spec).map((port) => {
    const nodePort = had.get(textOf(port['name']));
    if (port['nodePort'] !== undefined || nodePort === undefined || used.has(nodePort)) return port;
    used.add(nodePort);
    return { ...port, nodePort };
  });
}

function dropNodePorts(spec: Record<string, unknown>, before: JsonMap): void {
  const had = new Set(portsOf(before).map((port) => port['nodePort']));
  const isKnown = portsOf(spec).every(({ nodePort }) => nodePort === undefined || had.has(nodePort));
  if (isKnown && isFilled(spec['ports'])) spec['ports'] = portsOf(spec).map(withoutNodePort);
}

function withoutNodePort(port: JsonMap): JsonMap {
  const { nodePort: _, ...rest } = port;
  return rest;
}

function serviceCells(service: JsonMap, nowMillis: number): readonly unknown[] {
  const spec = mapOf(service['spec']);
  const ports = portsOf(spec).map((port) => {
    const nodePort = port['nodePort'] === undefined ? '' : `:${String(port['nodePort'])}`;
    return `${String(port['port'])}${nodePort}/${textOf(port['protocol'])}`;
  });
  return [
    nameOf(service),
    textOf(spec['type']),
    textOf(listOf(spec['clusterIPs'])[0]) || none,
    externalIpText(service, spec),
    ports.length === 0 ? none : ports.join(','),
    ageOf(service, nowMillis),
    labelsText(spec['selector']),
  ];
}

function externalIpText(service: JsonMap, spec: JsonMap): string {
  const external = listOf(spec['externalIPs']).map(textOf);
  switch (textOf(spec['type'])) {
    case 'LoadBalancer': {
      const all = [...balancerAddresses(service['status']), ...external];
      return all.length === 0 ? '<pending>' : all.join(',');
    }
    case 'ExternalName':
      return textOf(spec['externalName']);
    default:
      return external.length === 0 ? none : external.join(',');
  }
}

/** Returns the addresses of a load balancer, sorted and without duplicates. */
export function balancerAddresses(status: unknown): readonly string[] {
  const ingress = listOf(mapOf(mapOf(status)['loadBalancer'])['ingress']).filter(isMap);
  const addresses = ingress.map((one) => textOf(one['ip']) || textOf(one['hostname']));
  return [...new Set(addresses)].filter((address) => address !== '').toSorted();
}
