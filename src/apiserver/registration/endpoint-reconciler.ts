import { equalJson } from '../../api/formats/json.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import { isApiError } from '../../api/meta/status.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import type { Endpoints } from '../../api/types/service.ts';
import type { Address } from '../../platform/network.ts';
import type { BootstrapObject } from '../bootstrap/bootstrap-objects.ts';
import { ensureObject } from '../bootstrap/bootstrap-objects.ts';
import type { Registries } from '../registry/registries.ts';
import { ownWrites } from '../requests/write-options.ts';
import type { EndpointAddresses } from './endpoint-addresses.ts';

const namespace = 'default';
const name = 'kubernetes';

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
    const addresses = await this.#addresses(host, () => this.#known());
    const ports = [{ name: 'https', port, protocol: 'TCP' }];
    await this.#write({
      place: { group: '', version: 'v1', resource: 'endpoints' },
      metadata: { name, namespace, labels: { 'endpointslice.kubernetes.io/skip-mirror': 'true' } },
      fields: { subsets: [{ addresses: addresses.map((ip) => ({ ip })), ports }] },
    });
    await this.#write({
      place: { group: 'discovery.k8s.io', version: 'v1', resource: 'endpointslices' },
      metadata: { name, namespace, labels: { 'kubernetes.io/service-name': name } },
      fields: {
        addressType: host.includes(':') ? 'IPv6' : 'IPv4',
        endpoints: addresses.map((ip) => ({ addresses: [ip], conditions: { ready: true } })),
        ports,
      },
    });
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

  async #write(wanted: BootstrapObject): Promise<void> {
    const { group, version, resource: plural } = wanted.place;
    const resource = this.#registries.find(group, version, plural);
    if (resource === undefined) return;
    const registry = this.#registries.of(resource);
    try {
      const found = (await registry.get(namespace, name, 0)) as unknown as JsonMap;
      if (Object.entries(wanted.fields).every(([field, value]) => equalJson(found[field], value))) return;
    } catch (error) {
      if (!isApiError(error, 'NotFound')) throw error;
      await ensureObject(this.#registries, wanted);
      return;
    }
    const update = (current: ApiObject | undefined): ApiObject => ({ ...current!, ...wanted.fields });
    await registry.update(namespace, name, update, ownWrites);
  }
}
