import { FieldErrors } from '../validation/field-errors.ts';
import { isIpV6, legacyCidrProblems, legacyIpProblems, specialIpProblems } from '../formats/ip.ts';
import type { IpFamily } from '../formats/ip.ts';
import { equalJson, isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { checkLabels } from '../meta/label-selector.ts';
import { dnsLabelProblems, dnsSubdomainProblems, qualifiedNameProblems } from '../validation/names.ts';
import { eachAt } from '../pods/each.ts';
import { checkPort } from '../pods/ports.ts';
import { isRepeatedAt } from '../validation/duplicates.ts';
import { internalForm } from '../schema/internal-form.ts';

/** Validation of Services. */

const kubeletPort = 10_250;
const affinitySecondsMax = 86_400;

export function isHeadless(spec: JsonMap): boolean {
  const ips = listOf(spec['clusterIPs']);
  return ips.length === 1 && ips[0] === 'None';
}

/** Reports whether the Service type uses node ports. */
export function usesNodePorts(spec: JsonMap): boolean {
  return spec['type'] === 'NodePort' || spec['type'] === 'LoadBalancer';
}

/** Reports whether the Service receives traffic from outside the cluster. */
export function isExternal(spec: JsonMap): boolean {
  const hasIps = spec['type'] === 'ClusterIP' && listOf(spec['externalIPs']).length > 0;
  return usesNodePorts(spec) || hasIps;
}

/** Reports whether load balancers need a health check port to find the nodes that have local endpoints. */
export function needsHealthCheck(spec: JsonMap): boolean {
  return spec['type'] === 'LoadBalancer' && spec['externalTrafficPolicy'] === 'Local';
}

/** Validates a Service. `configured` lists the IP families that the cluster supports for Services. */
export function serviceProblems(service: JsonMap, configured: readonly IpFamily[]): FieldErrors {
  const errors = new FieldErrors();
  const spec = mapOf(service['spec']);
  const type = textOf(spec['type']);
  checkTopologyAnnotations(service, errors);
  checkType(spec, type, errors);
  checkPorts(listOf(spec['ports']), errors);
  checkLabels(spec['selector'], 'spec.selector', errors);
  checkAffinity(spec, errors);
  if (type !== 'ExternalName') checkFamilies(spec, configured, errors);
  for (const [index, ip] of listOf(spec['externalIPs']).map(textOf).entries()) {
    const problems = legacyIpProblems(ip);
    errors.problems(`spec.externalIPs[${index}]`, ip, problems.length > 0 ? problems : specialIpProblems(ip));
  }
  errors.oneOf('spec.type', type, ['ClusterIP', 'ExternalName', 'LoadBalancer', 'NodePort']);
  checkPortUse(listOf(spec['ports']).map(mapOf), type, errors);
  checkSourceRanges(service, spec, type, errors);
  checkBalancer(spec, type, errors);
  checkPolicies(spec, errors);
  return errors;
}

function checkTopologyAnnotations(service: JsonMap, errors: FieldErrors): void {
  const annotations = mapOf(mapOf(service['metadata'])['annotations']);
  const [mode, hints] = ['service.kubernetes.io/topology-mode', 'service.kubernetes.io/topology-aware-hints'];
  const [given, old] = [annotations[mode], annotations[hints]];
  if (given === undefined || old === undefined || given === old) return;
  const detail = `must match annotations[${hints}] when both are specified`;
  errors.invalid(`metadata.annotations[${mode}]`, detail, given);
}

function checkType(spec: JsonMap, type: string, errors: FieldErrors): void {
  const headless = isHeadless(spec);
  if (listOf(spec['ports']).length === 0 && !headless && type !== 'ExternalName')
    errors.required('spec.ports');
  if (type === 'LoadBalancer') {
    eachAt(spec['ports'], 'spec.ports', ({ port }, field) => {
      const detail = `may not expose port ${kubeletPort} externally since it is used by kubelet`;
      if (port === kubeletPort) errors.invalid(field, detail, port);
    });
  }
  if (headless && usesNodePorts(spec)) {
    errors.invalid('spec.clusterIPs[0]', `may not be set to 'None' for ${type} services`, 'None');
  }
  if (type !== 'ExternalName') return;
  for (const field of ['clusterIPs', 'ipFamilies', 'ipFamilyPolicy']) {
    if (listOf(spec[field]).length > 0 || typeof spec[field] === 'string') {
      errors.forbidden(`spec.${field}`, 'may not be set for ExternalName services');
    }
  }
  const name = textOf(spec['externalName']).replace(/\.$/, '');
  if (name === '') errors.required('spec.externalName');
  else errors.problems('spec.externalName', name, dnsSubdomainProblems(name));
}

function checkPorts(ports: readonly unknown[], errors: FieldErrors): void {
  const names = new Set<string>();
  eachAt(ports, 'spec.ports', (port, field) => {
    const name = textOf(port['name']);
    const { appProtocol } = port;
    if (name === '') {
      // Multiple ports must have names.
      if (ports.length > 1) errors.required(`${field}.name`);
    } else {
      errors.problems(`${field}.name`, name, dnsLabelProblems(name));
      if (names.has(name)) errors.duplicate(`${field}.name`, name);
      names.add(name);
    }
    checkPort(port['port'], `${field}.port`, errors);
    errors.oneOf(`${field}.protocol`, port['protocol'], ['SCTP', 'TCP', 'UDP']);
    checkPort(port['targetPort'], `${field}.targetPort`, errors);
    if (typeof appProtocol === 'string') {
      errors.problems(`${field}.appProtocol`, appProtocol, qualifiedNameProblems(appProtocol));
    }
  });
}

function checkAffinity(spec: JsonMap, errors: FieldErrors): void {
  const affinity = spec['sessionAffinity'];
  errors.oneOf('spec.sessionAffinity', affinity, ['ClientIP', 'None']);
  if (affinity !== 'ClientIP') return;
  const seconds = mapOf(mapOf(spec['sessionAffinityConfig'])['clientIP'])['timeoutSeconds'];
  if (Number(seconds) > 0 && Number(seconds) <= affinitySecondsMax) return;
  const detail = `must be greater than 0 and less than ${affinitySecondsMax}`;
  errors.invalid('spec.sessionAffinityConfig.clientIP.timeoutSeconds', detail, seconds);
}

const familyPolicies = ['PreferDualStack', 'RequireDualStack', 'SingleStack'];

function checkFamilies(spec: JsonMap, configured: readonly IpFamily[], errors: FieldErrors): void {
  const ips = listOf(spec['clusterIPs']).map(textOf);
  const families = listOf(spec['ipFamilies']).map(textOf);
  const clusterIp = textOf(spec['clusterIP']);
  const policy = spec['ipFamilyPolicy'];
  const reject = (detail: string): void => errors.invalid('spec.clusterIPs', detail, spec['clusterIPs']);
  if (clusterIp !== '' && ips[0] !== clusterIp) reject('first value must match `clusterIP`');
  if (clusterIp === '' && ips.length > 0) reject('must be empty when `clusterIP` is not specified');
  for (const [index, family] of families.entries()) {
    const field = `spec.ipFamilies[${index}]`;
    if (family !== 'IPv4' && family !== 'IPv6') errors.notSupported(field, family, ['IPv4', 'IPv6']);
    if (isRepeatedAt(families, index)) errors.duplicate(field, family);
  }
  errors.optionalOneOf('spec.ipFamilyPolicy', policy, familyPolicies);
  let areIps = true;
  for (const [index, ip] of ips.entries()) {
    if (index === 0 && ip === 'None') {
      if (ips.length === 1) continue;
      reject("'None' must be the first and only value");
      areIps = false;
      continue;
    }
    const problems = legacyIpProblems(ip);
    errors.problems(`spec.clusterIPs[${index}]`, ip, problems);
    areIps &&= problems.length === 0;
  }
  if (ips.length > 2) reject('may only hold up to 2 values');
  if (!areIps || isHeadless(spec)) return checkConfigured(spec, families, configured, errors);
  if (ips.length > 1 && ips.every((ip) => isIpV6(ip) === isIpV6(ips[0]!))) {
    reject('may specify no more than one IP for each IP family');
  }
  for (const [index, ip] of ips.entries()) {
    const family = families[index];
    if (family === undefined || (family === 'IPv6') === isIpV6(ip)) continue;
    const detail = `expected an ${family} value as indicated by \`ipFamilies[${index}]\``;
    errors.invalid(`spec.clusterIPs[${index}]`, detail, ip);
  }
  checkConfigured(spec, families, configured, errors);
}

/**
 * Checks the IP families against those that the cluster supports. A headless Service without a selector is
 * exempt.
 */
function checkConfigured(
  spec: JsonMap,
  families: readonly string[],
  configured: readonly string[],
  errors: FieldErrors,
): void {
  const policy = spec['ipFamilyPolicy'];
  for (const [list, items] of Object.entries({ clusterIPs: 'cluster IPs', ipFamilies: 'IP families' })) {
    if (policy !== 'SingleStack' || listOf(spec[list]).length !== 2) continue;
    const detail = `must be 'RequireDualStack' or 'PreferDualStack' when multiple ${items} are specified`;
    errors.invalid('spec.ipFamilyPolicy', detail, policy);
  }
  if (isHeadless(spec) && Object.keys(mapOf(spec['selector'])).length === 0) return;
  if (policy === 'RequireDualStack' && configured.length < 2) {
    errors.invalid('spec.ipFamilyPolicy', 'this cluster is not configured for dual-stack services', policy);
  }
  for (const [index, family] of families.entries()) {
    if (/^IPv[46]$/.test(family) && !configured.includes(family))
      errors.invalid(`spec.ipFamilies[${index}]`, 'not configured on this cluster', family);
  }
}

function checkPortUse(ports: readonly JsonMap[], type: string, errors: FieldErrors): void {
  if (type === 'ClusterIP') {
    for (const [index, { nodePort }] of ports.entries()) {
      const detail = "may not be used when `type` is 'ClusterIP'";
      if (nodePort !== undefined) errors.forbidden(`spec.ports[${index}].nodePort`, detail);
    }
  }
  const seen = new Set<string>();
  const isNew = (identity: string): boolean => seen.size < seen.add(identity).size;
  for (const [index, { protocol, nodePort }] of ports.entries()) {
    if (nodePort === undefined || isNew(`${textOf(protocol)} node ${String(nodePort)}`)) continue;
    errors.duplicate(`spec.ports[${index}].nodePort`, nodePort);
  }
  for (const [index, { protocol, port }] of ports.entries()) {
    if (isNew(`${textOf(protocol)} ${String(port)}`)) continue;
    errors.duplicate(`spec.ports[${index}]`, internalForm({ port, protocol }, 'v1.ServicePort'));
  }
}

function checkSourceRanges(service: JsonMap, spec: JsonMap, type: string, errors: FieldErrors): void {
  const annotation = 'service.beta.kubernetes.io/load-balancer-source-ranges';
  const old = mapOf(mapOf(service['metadata'])['annotations'])[annotation];
  const ranges = listOf(spec['loadBalancerSourceRanges']).map(textOf);
  const isField = ranges.length > 0;
  if (!isField && typeof old !== 'string') return;
  const field = isField ? 'spec.LoadBalancerSourceRanges' : `metadata.annotations[${annotation}]`;
  if (type !== 'LoadBalancer') errors.forbidden(field, "may only be used when `type` is 'LoadBalancer'");
  const given = isField ? ranges : textOf(old).trim() === '' ? [] : textOf(old).split(',');
  for (const [index, text] of given.entries()) {
    const range = text.trim();
    errors.problems(isField ? `${field}[${index}]` : field, range, legacyCidrProblems(range));
  }
}

function checkBalancer(spec: JsonMap, type: string, errors: FieldErrors): void {
  const { allocateLoadBalancerNodePorts: allocate, loadBalancerClass } = spec;
  const detail = "may only be used when `type` is 'LoadBalancer'";
  if (allocate !== undefined && type !== 'LoadBalancer') {
    errors.forbidden('spec.allocateLoadBalancerNodePorts', detail);
  }
  if (typeof loadBalancerClass !== 'string') return;
  const field = 'spec.loadBalancerClass';
  if (type !== 'LoadBalancer') errors.forbidden(field, detail);
  else errors.problems(field, loadBalancerClass, qualifiedNameProblems(loadBalancerClass));
}

const distributions = ['PreferClose', 'PreferSameZone', 'PreferSameNode'];

function checkPolicies(spec: JsonMap, errors: FieldErrors): void {
  const { externalTrafficPolicy: external, healthCheckNodePort: healthPort } = spec;
  if (isExternal(spec)) errors.oneOf('spec.externalTrafficPolicy', external, ['Cluster', 'Local']);
  else if (external !== undefined) {
    const detail = 'may only be set for externally-accessible services';
    errors.invalid('spec.externalTrafficPolicy', detail, external);
  }
  if (healthPort !== undefined) {
    const field = 'spec.healthCheckNodePort';
    const detail = "may only be set when `type` is 'LoadBalancer' and `externalTrafficPolicy` is 'Local'";
    if (needsHealthCheck(spec)) checkPort(healthPort, field, errors);
    else errors.invalid(field, detail, healthPort);
  }
  errors.optionalOneOf('spec.internalTrafficPolicy', spec['internalTrafficPolicy'], ['Cluster', 'Local']);
  errors.optionalOneOf('spec.trafficDistribution', spec['trafficDistribution'], distributions);
}

/** Returns warnings for fields that have no effect on this Service. */
export function serviceWarnings(service: JsonMap): readonly string[] {
  const spec = mapOf(service['spec']);
  const { externalIPs, externalName, loadBalancerIP, sessionAffinity } = spec;
  const warnings: string[] = [];
  if (spec['type'] === 'ClusterIP' && isHeadless(spec)) {
    if (loadBalancerIP !== undefined) warnings.push('spec.loadBalancerIP is ignored for headless services');
    if (externalIPs !== undefined) warnings.push('spec.externalIPs is ignored for headless services');
    if (sessionAffinity !== 'None') warnings.push('spec.SessionAffinity is ignored for headless services');
  }
  const isExternalName = spec['type'] === 'ExternalName';
  if (isExternalName && externalIPs !== undefined)
    warnings.push('spec.externalIPs is ignored when spec.type is "ExternalName"');
  if (!isExternalName && externalName !== undefined)
    warnings.push('spec.externalName is ignored when spec.type is not "ExternalName"');
  return warnings;
}

/** Validates an update, which may not remove or change allocated values. */
export function serviceUpdateProblems(service: JsonMap, old: JsonMap): FieldErrors {
  const errors = new FieldErrors();
  const spec = mapOf(service['spec']);
  const before = mapOf(old['spec']);
  for (const list of shortenedLists(spec, before)) {
    const detail = `must be 'SingleStack' to release the secondary ${addressLists[list]}`;
    errors.invalid('spec.ipFamilyPolicy', detail, spec['ipFamilyPolicy']);
  }
  const isExternalName = spec['type'] === 'ExternalName' || before['type'] === 'ExternalName';
  if (!isExternalName && !(isHeadless(spec) && isHeadless(before))) {
    if (listOf(before['clusterIPs']).length > 0 && listOf(spec['clusterIPs']).length === 0)
      errors.invalid('spec.clusterIPs[0]', 'primary clusterIP can not be unset', spec['clusterIPs'] ?? null);
    const lists = isHeadless(spec) || isHeadless(before) ? ['clusterIPs'] : Object.keys(addressLists);
    for (const list of lists) {
      const had = listOf(before[list]);
      for (const [index, item] of listOf(spec[list]).slice(0, had.length).entries()) {
        if (item !== had[index])
          errors.invalid(`spec.${list}[${index}]`, 'may not change once set', spec[list]);
      }
    }
  }
  const areBalanced = spec['type'] === 'LoadBalancer' && before['type'] === 'LoadBalancer';
  if (areBalanced && spec['loadBalancerClass'] !== before['loadBalancerClass']) {
    errors.invalid('spec.loadBalancerClass', 'may not change once set', spec['loadBalancerClass'] ?? null);
  }
  const isChecked = needsHealthCheck(spec) && needsHealthCheck(before);
  if (isChecked && spec['healthCheckNodePort'] !== before['healthCheckNodePort']) {
    errors.forbidden('spec.healthCheckNodePort', 'field is immutable');
  }
  return errors;
}

/** Validates `status.loadBalancer` of a Service or Ingress. */
export function checkBalancerStatus(status: unknown, errors: FieldErrors): void {
  eachAt(mapOf(mapOf(status)['loadBalancer'])['ingress'], 'status.loadBalancer.ingress', (ingress, field) => {
    const ip = textOf(ingress['ip']);
    const hostname = textOf(ingress['hostname']);
    if (ip !== '') errors.problems(`${field}.ip`, ip, legacyIpProblems(ip));
    if (ip === '' && ingress['ipMode'] !== undefined) {
      errors.forbidden(`${field}.ipMode`, 'may not be specified when `ip` is not set');
    } else if (ingress['ipMode'] !== undefined) {
      errors.oneOf(`${field}.ipMode`, ingress['ipMode'], ['Proxy', 'VIP']);
    }
    if (hostname === '') return;
    errors.problems(`${field}.hostname`, hostname, dnsSubdomainProblems(hostname));
    if (legacyIpProblems(hostname).length === 0) {
      errors.invalid(`${field}.hostname`, 'must be a DNS name, not an IP address', hostname);
    }
  });
}

/** Validates a status update. Only a Service of type LoadBalancer may get new load balancer addresses. */
export function balancerStatusProblems(service: JsonMap, old: JsonMap): FieldErrors {
  const errors = new FieldErrors();
  const status = mapOf(service['status']);
  const ingress = mapOf(status['loadBalancer'])['ingress'];
  const isBalanced = mapOf(service['spec'])['type'] === 'LoadBalancer';
  const isNew = isMap(status) && !equalJson(ingress, mapOf(mapOf(old['status'])['loadBalancer'])['ingress']);
  if (!isBalanced && listOf(ingress).length > 0 && isNew) {
    const detail = "may only be used when `spec.type` is 'LoadBalancer'";
    errors.forbidden('status.loadBalancer.ingress', detail);
    return errors;
  }
  checkBalancerStatus(status, errors);
  // `ipMode` can be missing here, because it is defaulted by the Service type in the request, not the stored
  // one.
  eachAt(ingress, 'status.loadBalancer.ingress', ({ ip, ipMode }, field) => {
    if (isBalanced && textOf(ip) !== '' && ipMode === undefined)
      errors.required(`${field}.ipMode`, 'must be specified when `ip` is set');
  });
  return errors;
}

/** The lists that have one item per IP family, with the name of an item for error messages. */
const addressLists = { clusterIPs: 'cluster IP', ipFamilies: 'IP family' } as const;

/** Returns the lists that lost their second item although the Service is still dual-stack. */
export function shortenedLists(spec: JsonMap, before: JsonMap): readonly (keyof typeof addressLists)[] {
  if (spec['type'] === 'ExternalName' || spec['ipFamilyPolicy'] === 'SingleStack') return [];
  return (['clusterIPs', 'ipFamilies'] as const).filter(
    (list) => listOf(spec[list]).length === 1 && listOf(before[list]).length > 1,
  );
}
