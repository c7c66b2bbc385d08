import { compareStrings } from '../../base/order.ts';
import { FieldErrors } from '../validation/field-errors.ts';
import { ipWarnings, legacyIpProblems, specialIpProblems } from '../formats/ip.ts';
import { listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsLabelProblems, dnsSubdomainProblems, qualifiedNameProblems } from '../validation/names.ts';
import { eachAt } from '../pods/each.ts';
import { checkPort } from '../pods/ports.ts';
import type { Resource } from '../meta/resource.ts';
import { ageOf, nameOf, none } from './cells.ts';
import { define, withParts } from './define.ts';

const shownMax = 3;

/** Endpoints list all pod addresses of a Service in one object. EndpointSlices have replaced them. */
export const endpoints: Resource = define('v1', 'endpoints', {
  deprecation: 'v1 Endpoints is deprecated in v1.33+; use discovery.k8s.io/v1 EndpointSlice',
  cells: (object, nowMillis) => [nameOf(object), textOfSubsets(object), ageOf(object, nowMillis)],
  nameProblems: dnsSubdomainProblems,
  allowCreateOnUpdate: true,
  defaults(object) {
    const subsets = listOf(object['subsets']).map((item) => {
      const subset = mapOf(item);
      if (subset['ports'] === undefined) return subset;
      const ports = listOf(subset['ports']).map((port) => ({
        ...mapOf(port),
        protocol: textOf(mapOf(port)['protocol']) || 'TCP',
      }));
      return { ...subset, ports };
    });
    return withParts(object, subsets.length === 0 ? {} : { subsets });
  },
  validate: (object) => problemsOf(object).list,
  warnings(object) {
    const warnings: string[] = [];
    eachAt(object['subsets'], 'subsets', (subset, path) => {
      for (const list of ['addresses', 'notReadyAddresses']) {
        eachAt(subset[list], `${path}.${list}`, ({ ip }, field) => {
          warnings.push(...ipWarnings(textOf(ip), `${field}.ip`));
        });
      }
    });
    return warnings;
  },
});

function problemsOf(object: JsonMap): FieldErrors {
  const errors = new FieldErrors();
  eachAt(object['subsets'], 'subsets', (subset, path) => {
    const ports = listOf(subset['ports']);
    const isEmpty = (list: string): boolean => listOf(subset[list]).length === 0;
    if (isEmpty('addresses') && isEmpty('notReadyAddresses')) {
      errors.required(path, 'must specify `addresses` or `notReadyAddresses`');
    }
    for (const list of ['addresses', 'notReadyAddresses']) {
      eachAt(subset[list], `${path}.${list}`, (address, field) => checkAddress(address, field, errors));
    }
    eachAt(ports, `${path}.ports`, (port, field) => checkEndpointPort(port, ports.length > 1, field, errors));
  });
  return errors;
}

function checkAddress(address: JsonMap, field: string, errors: FieldErrors): void {
  const ip = textOf(address['ip']);
  const hostname = textOf(address['hostname']);
  const { nodeName } = address;
  errors.problems(`${field}.ip`, ip, legacyIpProblems(ip));
  if (hostname !== '') errors.problems(`${field}.hostname`, hostname, dnsLabelProblems(hostname));
  if (typeof nodeName === 'string') {
    errors.problems(`${field}.nodeName`, nodeName, dnsSubdomainProblems(nodeName));
  }
  errors.problems(`${field}.ip`, ip, specialIpProblems(ip));
}

function checkEndpointPort(port: JsonMap, isOneOfMany: boolean, field: string, errors: FieldErrors): void {
  const name = textOf(port['name']);
  const { appProtocol } = port;
  if (name !== '') errors.problems(`${field}.name`, name, dnsLabelProblems(name));
  else if (isOneOfMany) errors.required(`${field}.name`);
  checkPort(port['port'], `${field}.port`, errors);
  errors.oneOf(`${field}.protocol`, port['protocol'], ['SCTP', 'TCP', 'UDP']);
  if (typeof appProtocol === 'string') {
    errors.problems(`${field}.appProtocol`, appProtocol, qualifiedNameProblems(appProtocol));
  }
}

/**
 * Groups addresses that have the same ports and removes duplicates (RepackSubsets). An address that is listed
 * as both ready and not ready is not ready.
 */
export function canonicalSubsets(given: readonly unknown[]): readonly JsonMap[] {
  const addresses = new Map<string, JsonMap>();
  /** For each port, the readiness of each address. */
  const readiness = new Map<string, Map<string, boolean>>();
  for (const subset of given.map(mapOf)) {
    const ports = listOf(subset['ports']);
    for (const port of ports.length === 0 ? [undefined] : ports) {
      const portKey = port === undefined ? '' : JSON.stringify(port);
      const ready = readiness.get(portKey) ?? new Map<string, boolean>();
      readiness.set(portKey, ready);
      for (const list of ['addresses', 'notReadyAddresses']) {
        for (const address of listOf(subset[list]).map(mapOf)) {
          const key = `${textOf(address['ip'])} ${textOf(mapOf(address['targetRef'])['uid'])}`;
          if (!addresses.has(key)) addresses.set(key, address);
          ready.set(key, (ready.get(key) ?? true) && list === 'addresses');
        }
      }
    }
  }
  const groups = new Map<
    string,
    { readonly ready: ReadonlyMap<string, boolean>; readonly ports: string[] }
  >();
  for (const [port, ready] of readiness) {
    const key = JSON.stringify([...ready].toSorted(([a], [b]) => compareStrings(a, b)));
    const group = groups.get(key) ?? { ready, ports: [] };
    groups.set(key, group);
    if (port !== '') group.ports.push(port);
  }
  return [...groups.values()].map(({ ready, ports }) => {
    const those = (isReady: boolean): JsonMap[] =>
      [...ready.keys()]
        .filter((key) => ready.get(key) === isReady)
        .toSorted(compareStrings)
        .map((key) => addresses.get(key)!);
    return {
      addresses: those(true),
      notReadyAddresses: those(false),
      ports: ports.toSorted(compareStrings).map((port) => JSON.parse(port) as JsonMap),
    };
  });
}

function textOfSubsets(object: JsonMap): string {
  const all = listOf(object['subsets'])
    .map(mapOf)
    .flatMap((subset) => {
      const ips = listOf(subset['addresses']).map((address) => textOf(mapOf(address)['ip']));
      const ports = listOf(subset['ports']).map((port) => String(mapOf(port)['port']));
      if (ports.length === 0) return ips;
      return ports.flatMap((port) =>
        ips.map((ip) => (ip.includes(':') ? `[${ip}]:${port}` : `${ip}:${port}`)),
      );
    });
  if (listOf(object['subsets']).length === 0) return none;
  const shown = all.slice(0, shownMax).join(',');
  return all.length > shownMax ? `${shown} + ${all.length - shownMax} more...` : shown;
}
