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

interface PortGroup {
  readonly ready: ReadonlyMap<string, boolean>;
  readonly ports: string[];
}

/**
 * Groups addresses that have the same ports and removes duplicates (RepackSubsets). An address that is listed
 * as both ready and not ready is not ready.
 */
export function canonicalSubsets(given: readonly unknown[]): readonly JsonMap[] {
  const addresses = new Map<string, JsonMap>();
  /** For each distinct list of ports, the readiness of each address. */
  const readiness = new Map<string, Map<string, boolean>>();
  /** For each port, the indexes of the lists that have it. */
  const listsOfPort = new Map<string, Set<number>>();
  for (const subset of given.map(mapOf)) {
    const ports = listOf(subset['ports']);
    const listKey = JSON.stringify(ports);
    let ready = readiness.get(listKey);
    if (ready === undefined) {
      for (const port of ports.length === 0 ? [''] : ports.map((one) => JSON.stringify(one)))
        listsOfPort.getOrInsertComputed(port, () => new Set<number>()).add(readiness.size);
      readiness.set(listKey, (ready = new Map<string, boolean>()));
    }
    for (const list of ['addresses', 'notReadyAddresses']) {
      for (const address of listOf(subset[list]).map(mapOf)) {
        const key = `${textOf(address['ip'])} ${textOf(mapOf(address['targetRef'])['uid'])}`;
        addresses.getOrInsert(key, address);
        ready.set(key, (ready.get(key) ?? true) && list === 'addresses');
      }
    }
  }
  const lists = [...readiness.values()];
  const groups = new Map<string, PortGroup>();
  // Ports of the same lists have the same addresses, which are therefore not visited once for each port.
  const groupOfLists = new Map<string, PortGroup>();
  for (const [port, [...indexes]] of listsOfPort) {
    let group = groupOfLists.get(indexes.join());
    if (group === undefined) {
      const ready = new Map<string, boolean>();
      for (const index of indexes)
        for (const [address, isReady] of lists[index]!)
          ready.set(address, (ready.get(address) ?? true) && isReady);
      const key = JSON.stringify([...ready].toSorted(([a], [b]) => compareStrings(a, b)));
      group = groups.get(key) ?? { ready, ports: [] };
      groups.set(key, group);
      groupOfLists.set(indexes.join(), group);
    }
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
  const subsets = listOf(object['subsets']).map(mapOf);
  if (subsets.length === 0) return none;
  // There is one endpoint for each address and port, so only the first few are formatted.
  let count = 0;
  const leading = subsets.flatMap((subset) => {
    const [addresses, ports] = [listOf(subset['addresses']), listOf(subset['ports'])];
    count += addresses.length * Math.max(1, ports.length);
    const ips = addresses.slice(0, shownMax).map((address) => textOf(mapOf(address)['ip']));
    if (ports.length === 0) return ips;
    const hosts = ips.map((ip) => (ip.includes(':') ? `[${ip}]` : ip));
    return ports
      .slice(0, shownMax)
      .flatMap((port) => hosts.map((host) => `${host}:${String(mapOf(port)['port'])}`));
  });
  const shown = leading.slice(0, shownMax).join(',');
  return count > shownMax ? `${shown} + ${count - shownMax} more...` : shown;
}
