import { groupByService } from '../api/services/endpoint-slices.ts';
import { ipOf, ipText } from '../api/formats/ip.ts';
import { isSuspectEndpoint } from '../api/services/suspect-addresses.ts';
import type { Endpoint, EndpointSlice, Service } from '../api/types/service.ts';
import type { Indexer } from '../client/informer.ts';
import { anyType, recordTypes } from './dns-message.ts';
import type { DnsResponse, DnsRecord } from './dns-message.ts';

export interface ClusterZoneOptions {
  /** The cluster domain, such as `cluster.local`. */
  readonly domain: string;
  readonly services: Indexer<Service>;
  readonly slices: Indexer<EndpointSlice>;
  /** Maps a ClusterIP to the address at which this node reaches it. Defaults to the identity. */
  readonly serviceAddress?: (clusterIP: string) => string;
  /**
   * The address of the DNS server itself. `kube-dns.kube-system` resolves to it unless that Service exists.
   */
  readonly serverAddress?: string;
}

/** A CNAME result, whose target the caller must resolve. */
export interface Alias {
  readonly alias: DnsRecord & { readonly type: 'CNAME' };
}

/**
 * The DNS names of Services and their pods, according to the Kubernetes DNS specification 1.1. Responses are
 * not cached: each query is resolved from the Service and EndpointSlice caches.
 *
 * - `SERVICE.NAMESPACE.svc.DOMAIN`: the ClusterIPs. For a headless Service, its ready endpoints, also as SRV
 *   records for peer discovery.
 * - `HOSTNAME.SERVICE.NAMESPACE.svc.DOMAIN`: one endpoint of a headless Service.
 * - `_PORT._PROTOCOL.SERVICE.NAMESPACE.svc.DOMAIN`: SRV records for a named port.
 * - `10-244-1-7.NAMESPACE.pod.DOMAIN`: the address encoded in the name.
 * - `kube-dns.kube-system.svc.DOMAIN`: this server, for programs that configure their resolver by name.
 */
export class ClusterZone {
  readonly #options: ClusterZoneOptions;
  #slicesOf: { readonly from: readonly EndpointSlice[]; readonly groups: ReturnType<typeof groupByService> };
  /** Memoizes the endpoints of a Service's slices, because an SRV response reads them once per target. */
  readonly #endpoints = new WeakMap<readonly EndpointSlice[], readonly NamedEndpoint[]>();
  #reverse: { readonly from: readonly unknown[]; readonly names: ReadonlyMap<string, string> };

  constructor(options: ClusterZoneOptions) {
    this.#options = options;
    this.#slicesOf = { from: [], groups: new Map() };
    this.#reverse = { from: [], names: new Map() };
  }

  /** Resolves a name, ignoring case. Returns undefined if the name is outside the cluster's zone. */
  resolve(name: string, type: number): DnsResponse | Alias | undefined {
    const { domain } = this.#options;
    const lower = name.toLowerCase();
    const address = addressOfReverseName(lower);
    if (address !== undefined) {
      const target = this.#nameOf(address);
      return target === undefined
        ? undefined
        : buildResponse(type, name, [{ type: 'PTR', name, data: target }]);
    }
    if (lower !== domain && !lower.endsWith(`.${domain}`)) return undefined;
    const labels = lower
      .slice(0, -domain.length - 1)
      .split('.')
      .filter((label) => label !== '');
    const records = this.#records(labels.toReversed(), name);
    if (records === undefined) return { code: 'NXDOMAIN', answers: [], zone: domain };
    const [first] = records;
    if (first?.type === 'CNAME' && type !== recordTypes.CNAME) return { alias: { ...first, type: 'CNAME' } };
    const response = buildResponse(type, domain, records);
    const targets = new Set(
      response.answers.flatMap((record) => (record.type === 'SRV' ? [record.target] : [])),
    );
    const additional = [...targets].flatMap(
      (target) =>
        this.#records(
          target
            .slice(0, -domain.length - 1)
            .split('.')
            .toReversed(),
          target,
        ) ?? [],
    );
    return additional.length > 0 ? { ...response, additional } : response;
  }

  /**
   * Returns the records of a name, given its labels from right to left. Undefined means that the name does
   * not exist, and an empty list that only names below it have records.
   */
  #records([kind, namespace, ...rest]: readonly string[], name: string): readonly DnsRecord[] | undefined {
    if (kind === undefined) return [];
    if (kind === 'dns-version' && namespace === undefined) return [{ type: 'TXT', name, data: '1.1.0' }];
    if (kind === 'pod' && namespace !== undefined) return podRecords(rest, name);
    if (kind !== 'svc') return kind === 'pod' ? [] : undefined;
    const [serviceName, ...inner] = rest;
    const { services, serverAddress } = this.#options;
    const hasServerName = namespace === 'kube-system' && serverAddress !== undefined;
    if (serviceName === undefined) {
      const isKnown = namespace === undefined || hasServerName || services.inNamespace(namespace).length > 0;
      return isKnown ? [] : undefined;
    }
    const service = services.get(`${namespace}/${serviceName}`);
    if (service !== undefined) return this.#serviceRecords(service, inner, name);
    const isServerName = hasServerName && serviceName === 'kube-dns' && inner.length === 0;
    return isServerName ? [addressRecord(name, serverAddress)] : undefined;
  }

  #serviceRecords(
    service: Service,
    inner: readonly string[],
    name: string,
  ): readonly DnsRecord[] | undefined {
    const { domain, serviceAddress = (ip) => ip } = this.#options;
    const { type, externalName = '', clusterIP = '', clusterIPs = [clusterIP], ports = [] } = service.spec;
    const serviceDomain = `${service.metadata.name}.${service.metadata.namespace}.svc.${domain}`;
    if (type === 'ExternalName') {
      return inner.length === 0
        ? [{ type: 'CNAME', name, data: externalName.replace(/\.$/, '') }]
        : undefined;
    }
    if (clusterIP === 'None') return this.#headlessRecords(service, serviceDomain, inner, name);
    if (inner.length === 0) return clusterIPs.map((ip) => addressRecord(name, serviceAddress(ip)));
    const served = ports.filter((port) => isPort(inner, port.name, port.protocol));
    if (served.length === 0) return undefined;
    return inner.length === 1
      ? []
      : served.map(({ port }) => ({ type: 'SRV', name, port, target: serviceDomain, weight: 100 }));
  }

  /**
   * `inner` holds the labels before the Service's name, from right to left: `_tcp` and `_http`, or an
   * endpoint's name.
   */
  #headlessRecords(
    service: Service,
    serviceDomain: string,
    inner: readonly string[],
    name: string,
  ): readonly DnsRecord[] | undefined {
    const endpoints = this.#endpointsOf(service);
    const [first] = inner;
    // §2.4.1: a headless Service without ready endpoints is NXDOMAIN.
    if (endpoints.length === 0) return undefined;
    if (first !== undefined && !first.startsWith('_')) {
      const named = inner.length === 1 ? endpoints.filter((endpoint) => endpoint.label === first) : [];
      return named.length > 0 ? named.map(({ ip }) => addressRecord(name, ip)) : undefined;
    }
    const trusted = endpoints.filter(({ isSuspect }) => !isSuspect);
    const listed = trusted.length > 0 ? trusted : endpoints;
    const served = listed.flatMap(({ label, ports }) =>
      ports
        .filter((port) => isPort(inner, port.name, port.protocol))
        .map(
          ({ port = 0 }) =>
            ({ type: 'SRV', name, port, target: `${label}.${serviceDomain}`, weight: 100 }) as const,
        ),
    );
    if (first === undefined) {
      const ips = [...new Set(listed.map(({ ip }) => ip))];
      return [...ips.map((ip) => addressRecord(name, ip)), ...served];
    }
    if (served.length === 0) return undefined;
    return inner.length === 1 ? [] : served;
  }

  #endpointsOf({ metadata }: Service): readonly NamedEndpoint[] {
    const from = this.#options.slices.list();
    if (this.#slicesOf.from !== from) this.#slicesOf = { from, groups: groupByService(from) };
    const slices = this.#slicesOf.groups.get(`${metadata.namespace}/${metadata.name}`) ?? [];
    return this.#endpoints.getOrInsertComputed(slices, () => slices.flatMap(readyEndpointsOf));
  }

  /** Returns the reverse name of a ClusterIP or of a headless Service's endpoint. */
  #nameOf(address: string): string | undefined {
    const { domain, services, slices, serviceAddress = (ip) => ip } = this.#options;
    const from = [services.list(), slices.list()];
    if (from.some((list, i) => this.#reverse.from[i] !== list)) {
      const names = new Map<string, string>();
      for (const service of services.list()) {
        const { clusterIP = '', clusterIPs = [clusterIP], type } = service.spec;
        const serviceDomain = `${service.metadata.name}.${service.metadata.namespace}.svc.${domain}`;
        if (type === 'ExternalName') continue;
        if (clusterIP === 'None') {
          for (const { ip, label } of this.#endpointsOf(service))
            names.set(canonical(ip), `${label}.${serviceDomain}`);
        } else for (const ip of clusterIPs) names.set(canonical(serviceAddress(ip)), serviceDomain);
      }
      this.#reverse = { from, names };
    }
    return this.#reverse.names.get(address);
  }
}

interface NamedEndpoint {
  readonly ip: string;
  readonly label: string;
  /** A suspect endpoint keeps its own name, but the Service's names omit it. */
  readonly isSuspect: boolean;
  readonly ports: NonNullable<EndpointSlice['ports']>;
}

function readyEndpointsOf(slice: EndpointSlice): readonly NamedEndpoint[] {
  return (slice.endpoints ?? []).flatMap((endpoint) => {
    const [ip] = endpoint.addresses;
    const isSuspect = isSuspectEndpoint(slice, endpoint);
    if (ip === undefined || !(isReady(endpoint) || isSuspect)) return [];
    return [{ ip, label: endpoint.hostname ?? labelOf(ip), isSuspect, ports: slice.ports ?? [] }];
  });
}

export function buildResponse(type: number, zone: string, records: readonly DnsRecord[]): DnsResponse {
  const answers = records.filter((record) => type === anyType || recordTypes[record.type] === type);
  return { code: 'NOERROR', answers, zone };
}

/**
 * Reports whether labels such as `_tcp`, `_http` (right to left) match a port. A shorter list matches as a
 * prefix.
 */
function isPort([protocol, port, ...more]: readonly string[], name = '', portProtocol = 'TCP'): boolean {
  if (protocol === undefined) return true;
  if (protocol !== `_${portProtocol.toLowerCase()}` || more.length > 0) return false;
  return port === undefined || port === `_${name}`;
}

function podRecords(labels: readonly string[], name: string): readonly DnsRecord[] | undefined {
  const [label] = labels;
  if (label === undefined) return [];
  const text = /^\d+-\d+-\d+-\d+$/.test(label) ? label.replaceAll('-', '.') : label.replaceAll('-', ':');
  return labels.length > 1 || ipOf(text) === undefined ? undefined : [addressRecord(name, text)];
}

export function addressRecord(name: string, ip: string): DnsRecord {
  return { type: ip.includes(':') ? 'AAAA' : 'A', name, data: ip };
}

function isReady({ conditions }: Endpoint): boolean {
  return conditions?.ready !== false;
}

/** Returns the DNS label of an endpoint that has no hostname. */
function labelOf(ip: string): string {
  return ip.replaceAll(/[.:]/g, '-');
}

function canonical(ip: string): string {
  const parsed = ipOf(ip);
  return parsed === undefined ? ip : ipText(parsed);
}

/** Returns the address of a reverse name: `10.244.1.7` for `7.1.244.10.in-addr.arpa`. */
function addressOfReverseName(name: string): string | undefined {
  const [, four, six] = /^(?:([\d.]+)\.in-addr|([\da-f.]+)\.ip6)\.arpa$/.exec(name) ?? [];
  if (four !== undefined) return canonical(four.split('.').toReversed().join('.'));
  const digits = six?.split('.').toReversed().join('') ?? '';
  return digits.length === 32 ? canonical(digits.match(/.{4}/g)!.join(':')) : undefined;
}
