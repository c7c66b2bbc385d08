import { FieldErrors } from '../validation/field-errors.ts';
import { isIpV4, isIpV6, legacyIpProblems, specialIpProblems } from '../formats/ip.ts';
import { isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { checkLabels } from '../meta/label-selector.ts';
import {
  dnsLabelProblems,
  dnsSubdomainProblems,
  labelValueProblems,
  qualifiedNameProblems,
} from '../validation/names.ts';
import { eachAt } from '../pods/each.ts';
import type { Resource } from '../meta/resource.ts';
import { ageOf, nameOf } from './cells.ts';
import { define, withParts } from './define.ts';

const endpointsMax = 1000;
const addressesMax = 100;
const portsMax = 20_000;
const topologyLabelsMax = 16;
const hintsMax = 8;
/** The number of items that the table lists before it summarizes the rest. */
const endpointsShownMax = 3;

/** An EndpointSlice lists a subset of the pod addresses of a Service. */
export const endpointSlices: Resource = define('discovery.k8s.io/v1', 'endpointslices', {
  cells(object, nowMillis) {
    const ports = listOf(object['ports'])
      .map(mapOf)
      .map(({ port, name }) => (port === undefined ? textOf(name) : String(port)));
    const addresses = listOf(object['endpoints']).flatMap((one) =>
      listOf(mapOf(one)['addresses']).map(textOf),
    );
    return [
      nameOf(object),
      textOf(object['addressType']),
      someOf(ports, '') || '<unset>',
      someOf(addresses, '<unset>'),
      ageOf(object, nowMillis),
    ];
  },
  nameProblems: dnsSubdomainProblems,
  countsGenerations: 'labels',
  defaults(object) {
    if (!Array.isArray(object['ports'])) return object;
    const ports = listOf(object['ports']).map((item) => ({ name: '', protocol: 'TCP', ...mapOf(item) }));
    return withParts(object, { ports });
  },
  validate(object) {
    const errors = new FieldErrors();
    const type = textOf(object['addressType']);
    errors.oneOf('addressType', type, ['FQDN', 'IPv4', 'IPv6']);
    checkPorts(listOf(object['ports']), errors);
    checkEndpoints(listOf(object['endpoints']), type, errors);
    return errors.list;
  },
  validateUpdate({ addressType }, old) {
    const errors = new FieldErrors();
    errors.immutable('addressType', addressType, old['addressType']);
    return errors.list;
  },
  warnings: ({ addressType }, old) =>
    addressType === 'FQDN' && old === undefined ? ['spec.addressType: FQDN endpoints are deprecated'] : [],
});

function someOf(values: readonly string[], nothing: string): string {
  if (values.length === 0) return nothing;
  const more = values.length - endpointsShownMax;
  const shown = values.slice(0, endpointsShownMax).join(',');
  return more > 0 ? `${shown} + ${more} more...` : shown;
}

function checkPorts(ports: readonly unknown[], errors: FieldErrors): void {
  if (ports.length > portsMax) return errors.tooMany('ports', ports.length, portsMax);
  const names = new Set<string>();
  eachAt(ports, 'ports', (port, field) => {
    const name = textOf(port['name']);
    const { appProtocol } = port;
    if (name !== '') errors.problems(`${field}.name`, name, dnsLabelProblems(name));
    if (names.has(name)) errors.duplicate(`${field}.name`, name);
    names.add(name);
    errors.optionalOneOf(`${field}.protocol`, port['protocol'], ['SCTP', 'TCP', 'UDP']);
    if (typeof appProtocol === 'string') {
      errors.problems(`${field}.appProtocol`, appProtocol, qualifiedNameProblems(appProtocol));
    }
  });
}

function checkEndpoints(endpoints: readonly unknown[], type: string, errors: FieldErrors): void {
  if (endpoints.length > endpointsMax) return errors.tooMany('endpoints', endpoints.length, endpointsMax);
  eachAt(endpoints, 'endpoints', (endpoint, field) => {
    const { nodeName, deprecatedTopology, hostname, hints } = endpoint;
    checkAddresses(listOf(endpoint['addresses']).map(textOf), `${field}.addresses`, type, errors);
    if (typeof nodeName === 'string') {
      errors.problems(`${field}.nodeName`, nodeName, dnsSubdomainProblems(nodeName));
    }
    const labels = Object.keys(mapOf(deprecatedTopology)).length;
    const topology = `${field}.deprecatedTopology`;
    if (labels > topologyLabelsMax) errors.tooMany(topology, labels, topologyLabelsMax);
    checkLabels(deprecatedTopology, topology, errors);
    if (typeof hostname === 'string') {
      errors.problems(`${field}.hostname`, hostname, dnsLabelProblems(hostname));
    }
    if (isMap(hints)) checkHints(hints, `${field}.hints`, errors);
  });
}

function checkAddresses(
  addresses: readonly string[],
  field: string,
  type: string,
  errors: FieldErrors,
): void {
  if (addresses.length === 0) errors.required(field, 'must contain at least 1 address');
  if (addresses.length > addressesMax) errors.tooMany(field, addresses.length, addressesMax);
  for (const [index, address] of addresses.entries()) {
    errors.problems(`${field}[${index}]`, address, addressProblems(address, type));
  }
}

function addressProblems(address: string, type: string): readonly string[] {
  if (type === 'FQDN') return domainProblems(address);
  if (type !== 'IPv4' && type !== 'IPv6') return [];
  const problems = legacyIpProblems(address);
  if (problems.length > 0) return problems;
  const fits = type === 'IPv4' ? isIpV4(address) : isIpV6(address);
  return [...(fits ? [] : [`must be an ${type} address`]), ...specialIpProblems(address)];
}

/** Validates a domain with at least two labels. It may have a trailing dot. */
function domainProblems(name: string): readonly string[] {
  if (name === '') return ['must be a valid FQDN'];
  const problems = dnsSubdomainProblems(name.replace(/\.$/, ''));
  if (problems.length > 0) return problems;
  return name.includes('.') ? [] : ['should be a domain with at least two segments separated by dots'];
}

function checkHints(hints: JsonMap, path: string, errors: FieldErrors): void {
  for (const [list, problemsOf] of [
    ['forZones', labelValueProblems],
    ['forNodes', dnsSubdomainProblems],
  ] as const) {
    const items = listOf(hints[list]);
    if (items.length > hintsMax) {
      errors.tooMany(`${path}.${list}`, items.length, hintsMax);
      continue;
    }
    const names = new Set<string>();
    eachAt(items, `${path}.${list}`, (item, field) => {
      const name = textOf(item['name']);
      if (names.has(name)) errors.duplicate(`${field}.name`, name);
      names.add(name);
      errors.problems(`${field}.name`, name, problemsOf(name));
    });
  }
}
