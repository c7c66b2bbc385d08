import { internal, invalid } from '../../api/meta/errors.ts';
import type { FieldError } from '../../api/validation/field-error.ts';
import { listOf, mapOf, textOf } from '../../api/formats/json.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import type { Resource } from '../../api/meta/resource.ts';
import { formatTime } from '../../api/formats/time.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import type { EtcdClient, Key } from '../../etcd/client/client.ts';
import { prefixEnd } from '../../etcd/client/client.ts';
import type { Platform } from '../../platform/platform.ts';
import type { RegistryHooks } from '../storage/claims.ts';
import type { Claim, Claims } from '../storage/claims.ts';
import { uuid } from '../registry/uuid.ts';
import type { AddressRange } from './address-range.ts';
import type { PortRange } from './port-range.ts';
import { choosePort, portProblem } from './port-range.ts';

const addressesPrefix = '/registry/ipaddresses/';
export const portsPrefix = '/registry/ranges/servicenodeports/';
/** After this many random addresses were taken, the range is nearly full, and all allocations are read. */
const probesMax = 3;

/**
 * Allocates cluster IPs and node ports. Each is a key in the store that is claimed or freed in the same
 * transaction as the write of the service. Any number of API servers can therefore allocate concurrently, and
 * a crash leaks nothing. The key of a cluster IP holds an IPAddress object.
 */
export class ServiceAllocator implements RegistryHooks {
  readonly #platform: Platform;
  readonly #etcd: EtcdClient;
  readonly #services: Resource;
  readonly #addresses: () => Promise<readonly AddressRange[]>;
  readonly #ports: PortRange;

  constructor(
    platform: Platform,
    etcd: EtcdClient,
    services: Resource,
    ranges: {
      /** Returns the service CIDRs in allocation order. */
      readonly addresses: () => Promise<readonly AddressRange[]>;
      readonly ports: PortRange;
    },
  ) {
    this.#platform = platform;
    this.#etcd = etcd;
    this.#services = services;
    this.#addresses = ranges.addresses;
    this.#ports = ranges.ports;
  }

  /**
   * Fills in the service's missing IPs and ports, and returns the keys to claim and free. An update keeps
   * existing allocations. Throws ApiError Invalid if a requested value is taken or out of range.
   */
  async allocate(
    object: ApiObject,
    old: ApiObject | undefined,
  ): Promise<{ readonly object: ApiObject; readonly claims: Claims }> {
    const previous = new Set(old === undefined ? [] : ownedKeys(old));
    const spec: Record<string, unknown> = { ...specOf(object) };
    await this.#fillAddresses(object, spec, previous);
    await this.#fillPorts(object, spec, previous, old);
    const service = { ...object, spec } as ApiObject;
    const owned = ownedKeys(service);
    return {
      object: service,
      claims: {
        take: owned.filter((key) => !previous.has(key)).map((key) => this.#claimOf(key, service)),
        free: [...previous].filter((key) => !owned.includes(key)),
      },
    };
  }

  /** Returns the keys that a deleted service frees. */
  release(object: ApiObject): Claims {
    return { free: ownedKeys(object) };
  }

  async #fillAddresses(
    service: ApiObject,
    spec: Record<string, unknown>,
    previous: ReadonlySet<Key>,
  ): Promise<void> {
    const given = listOf(spec['clusterIPs']).map(textOf);
    if (spec['type'] === 'ExternalName' || given[0] === 'None') return;
    const families = listOf(spec['ipFamilies']);
    const wanted = families.map((family, index) => ({ family, ip: given[index] ?? '' }));
    if (wanted.every(({ ip }) => previous.has(addressesPrefix + ip))) return;
    const all = await this.#addresses();
    const choose = ({ family, ip }: (typeof wanted)[number], isTaken: (ip: string) => boolean): string => {
      const ranges = all.filter((range) => range.family === family);
      if (ip === '') {
        for (const range of ranges) {
          const chosen = range.choose(this.#platform.random, isTaken);
          if (chosen !== undefined) return chosen;
        }
        throw internal('failed to allocate a serviceIP: range is full');
      }
      const problems = ranges.map((range) => range.problemOf(ip));
      const problem = problems.includes(undefined)
        ? isTaken(ip)
          ? 'provided IP is already allocated'
          : undefined
        : problems[0];
      if (problem !== undefined)
        throw this.#invalid(service, {
          type: 'Invalid',
          field: 'spec.clusterIPs',
          value: given,
          detail: `failed to allocate IP ${ip}: ${problem}`,
        });
      return ip;
    };
    const clusterIPs: string[] = [];
    for (const each of wanted) {
      const isOwn = previous.has(addressesPrefix + each.ip);
      clusterIPs.push(isOwn ? each.ip : await this.#findAddress((isTaken) => choose(each, isTaken)));
    }
    spec['clusterIP'] = clusterIPs[0];
    spec['clusterIPs'] = clusterIPs;
  }

  /** Returns a free address. `choose` proposes one, given those that are known to be taken. */
  async #findAddress(choose: (isTaken: (ip: string) => boolean) => string): Promise<string> {
    const probed = new Set<string>();
    while (probed.size < probesMax) {
      const candidate = choose((ip) => probed.has(ip));
      const { kvs } = await this.#etcd.range({ key: addressesPrefix + candidate, keysOnly: true });
      if (kvs.length === 0) return candidate;
      probed.add(candidate);
    }
    const taken = await this.#taken(addressesPrefix);
    return choose((ip) => taken.has(addressesPrefix + ip));
  }

  async #fillPorts(
    service: ApiObject,
    spec: Record<string, unknown>,
    previous: ReadonlySet<Key>,
    old: ApiObject | undefined,
  ): Promise<void> {
    if (spec['type'] !== 'NodePort' && spec['type'] !== 'LoadBalancer') return;
    const isBalanced = spec['type'] === 'LoadBalancer';
    const ports = listOf(spec['ports']).map(mapOf);
    const needsHealthPort = isBalanced && spec['externalTrafficPolicy'] === 'Local';
    const needsPorts = !isBalanced || spec['allocateLoadBalancerNodePorts'] !== false;
    const healthPort = Number(spec['healthCheckNodePort'] ?? 0);
    const oldHealthPort = old && specOf(old)['healthCheckNodePort'];
    const hasHealthPort = !needsHealthPort || healthPort === oldHealthPort;
    // The health check port cannot be reused for traffic.
    const isOwn = (port: number): boolean => previous.has(portsPrefix + port) && port !== oldHealthPort;
    const isSettled = (port: number): boolean => (port === 0 ? !needsPorts : isOwn(port));
    if (hasHealthPort && ports.every(({ nodePort }) => isSettled(Number(nodePort ?? 0)))) return;
    const taken = new Set(await this.#taken(portsPrefix));
    const take = (port: number): number => {
      taken.add(portsPrefix + port);
      return port;
    };
    const takeFree = (what: string): number => {
      const free = choosePort(this.#platform.random, this.#ports, (port) => taken.has(portsPrefix + port));
      if (free === undefined) throw internal(`failed to allocate a ${what}: range is full`);
      return take(free);
    };
    const problemOf = (port: number): string | undefined =>
      portProblem(this.#ports, port) ??
      (taken.has(portsPrefix + port) ? 'provided port is already allocated' : undefined);
    // The TCP and UDP entries of a port share one node port, even if only one of them requests it.
    const shared = new Map<unknown, number>();
    for (const [index, { port, nodePort }] of ports.entries()) {
      const requested = Number(nodePort ?? 0);
      if (requested === 0 || shared.get(port) === requested) continue;
      const problem = isOwn(requested) ? undefined : problemOf(requested);
      if (problem !== undefined) {
        const field = `spec.ports[${index}].nodePort`;
        throw this.#invalid(service, { type: 'Invalid', field, value: requested, detail: problem });
      }
      take(requested);
      shared.getOrInsert(port, requested);
    }
    spec['ports'] = ports.map((port) => {
      if (Number(port['nodePort'] ?? 0) !== 0 || !needsPorts) return port;
      const nodePort = (old === undefined ? shared.get(port['port']) : undefined) ?? takeFree('nodePort');
      shared.set(port['port'], nodePort);
      return { ...port, nodePort };
    });
    if (hasHealthPort) return;
    if (healthPort === 0) {
      spec['healthCheckNodePort'] = takeFree('HealthCheck NodePort');
    } else {
      const problem = problemOf(healthPort);
      if (problem !== undefined)
        throw internal(`failed to allocate requested HealthCheck NodePort ${healthPort}: ${problem}`);
    }
  }

  async #taken(prefix: Key): Promise<ReadonlySet<Key>> {
    const { kvs } = await this.#etcd.range({ key: prefix, rangeEnd: prefixEnd(prefix), keysOnly: true });
    return new Set(kvs.map(({ key }) => key));
  }

  #claimOf(key: Key, service: ApiObject): Claim {
    if (!key.startsWith(addressesPrefix)) return { key, value: {} };
    const name = key.slice(addressesPrefix.length);
    const { clock, random } = this.#platform;
    return {
      key,
      value: {
        kind: 'IPAddress',
        apiVersion: 'networking.k8s.io/v1',
        metadata: {
          name,
          uid: uuid(random),
          creationTimestamp: formatTime(clock.wallMillis()),
          labels: {
            'ipaddress.kubernetes.io/ip-family': name.includes(':') ? 'IPv6' : 'IPv4',
            'ipaddress.kubernetes.io/managed-by': 'ipallocator.k8s.io',
          },
        },
        spec: {
          parentRef: {
            resource: 'services',
            namespace: service.metadata.namespace,
            name: service.metadata.name,
          },
        },
      },
    };
  }

  #invalid(service: ApiObject, error: FieldError) {
    return invalid(this.#services, service.metadata.name, [error]);
  }
}

function specOf(service: ApiObject): JsonMap {
  return mapOf((service as unknown as JsonMap)['spec']);
}

/** Returns the keys of a service's cluster IPs and node ports. */
export function ownedKeys(service: ApiObject): readonly Key[] {
  const spec = specOf(service);
  // Validation accepts node ports in such a service, but no quota or port range applies to them.
  if (spec['type'] === 'ExternalName') return [];
  const addresses = listOf(spec['clusterIPs']).map(textOf);
  const ports = listOf(spec['ports']).map((port) => mapOf(port)['nodePort']);
  return [
    ...addresses.filter((ip) => ip !== '' && ip !== 'None').map((ip) => addressesPrefix + ip),
    ...new Set(
      [...ports, spec['healthCheckNodePort']]
        .filter((port) => typeof port === 'number' && port !== 0)
        .map((port) => portsPrefix + String(port)),
    ),
  ];
}
