import { equalJson, listOf } from '../../api/formats/json.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import { isApiError } from '../../api/meta/status.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import type { Endpoints } from '../../api/types/service.ts';
import { isLoopback } from '../../base/ip.ts';
import type { Address } from '../../platform/network.ts';
import type { BootstrapObject } from '../bootstrap/bootstrap-objects.ts';
import { ensureObject } from '../bootstrap/bootstrap-objects.ts';
import type { Registries } from '../registry/registries.ts';
import { unconditional } from '../requests/delete-options.ts';
import { ownWrites } from '../requests/write-options.ts';
import type { EndpointAddresses } from './endpoint-addresses.ts';

const namespace = 'default';
const name = 'kubernetes';
const slices = { group: 'discovery.k8s.io', version: 'v1', resource: 'endpointslices' };

/** Maintains the endpoints of the `kubernetes` service, which are the addresses of all live API servers. */
export class EndpointReconciler {
  readonly #addresses: EndpointAddresses;
  readonly #registries: Registries;
  readonly #address: Address;

  constructor(addresses: EndpointAddresses, registries: Registries, address: Address) {
    this.#addresses = addresses;
    this.#registries = registries;
    this.#address = address;
  }

  /** Rejects with ApiError or EtcdError. The caller retries at its next interval. */
  async reconcile(): Promise<void> {
    const { host, port } = this.#address;
    // Servers on one machine can differ only by port. A subset or slice has one port, so each server gets its own.
    const isLocal = isLoopback(host);
    const servers = await this.#addresses(isLocal ? `${host}:${port}` : host, () => this.#known());
    const groups = isLocal ? servers.map(parseLocalServer) : [{ ips: servers, port }];
    const subsets = groups.map((group) => ({
      addresses: group.ips.map((ip) => ({ ip })),
      ports: [{ name: 'https', port: group.port, protocol: 'TCP' }],
    }));
    const previous = await this.#write({
      place: { group: '', version: 'v1', resource: 'endpoints' },
      metadata: { name, namespace, labels: { 'endpointslice.kubernetes.io/skip-mirror': 'true' } },
      fields: { subsets },
    });
    for (const [index, { addresses, ports }] of subsets.entries()) {
      await this.#write({
        place: slices,
        metadata: { name: sliceNameOf(index), namespace, labels: { 'kubernetes.io/service-name': name } },
        fields: {
          addressType: host.includes(':') ? 'IPv6' : 'IPv4',
          endpoints: addresses.map(({ ip }) => ({ addresses: [ip], conditions: { ready: true } })),
          ports,
        },
      });
    }
    for (let index = subsets.length; index < listOf(previous?.['subsets']).length; index++)
      await this.#deleteSlice(sliceNameOf(index));
  }

  async #deleteSlice(slice: string): Promise<void> {
    const resource = this.#registries.find(slices.group, slices.version, slices.resource);
    if (resource === undefined) return;
    try {
      await this.#registries.of(resource).delete(namespace, slice, unconditional, ownWrites);
    } catch (error) {
      if (!isApiError(error, 'NotFound')) throw error;
    }
  }

  async #known(): Promise<readonly string[]> {
    try {
      const { subsets = [] } = (await this.#registries.core('endpoints').get(namespace, name)) as Endpoints;
      return subsets.flatMap(({ addresses = [] }) => addresses.map(({ ip }) => ip));
    } catch (error) {
      if (!isApiError(error, 'NotFound')) throw error;
      return [];
    }
  }

  /** Returns the object that it has replaced, if any. */
  async #write(wanted: BootstrapObject): Promise<JsonMap | undefined> {
    const { group, version, resource: plural } = wanted.place;
    const resource = this.#registries.find(group, version, plural);
    if (resource === undefined) return undefined;
    const registry = this.#registries.of(resource);
    let found: JsonMap;
    try {
      found = (await registry.get(namespace, wanted.metadata.name, 0)) as unknown as JsonMap;
    } catch (error) {
      if (!isApiError(error, 'NotFound')) throw error;
      await ensureObject(this.#registries, wanted);
      return undefined;
    }
    if (Object.entries(wanted.fields).every(([field, value]) => equalJson(found[field], value)))
      return undefined;
    const update = (current: ApiObject | undefined): ApiObject => ({ ...current!, ...wanted.fields });
    await registry.update(namespace, wanted.metadata.name, update, ownWrites);
    return found;
  }
}

function sliceNameOf(index: number): string {
  return index === 0 ? name : `${name}-${index + 1}`;
}

function parseLocalServer(server: string): { readonly ips: readonly string[]; readonly port: number } {
  const colon = server.lastIndexOf(':');
  return { ips: [server.slice(0, colon)], port: Number(server.slice(colon + 1)) };
}
