import type { Pod } from '../../../src/api/types/pod.ts';
import type { EndpointSlice, Service, ServicePort } from '../../../src/api/types/service.ts';
import { selectEndpoints } from '../../../src/proxy/endpoint-selection.ts';
import type { ProxyEndpoint } from '../../../src/proxy/proxy-rule.ts';
import type { ClusterState } from '../cluster-state.ts';

interface Entry {
  readonly slices: Map<string, EndpointSlice>;
  /** By port name. */
  readonly published: Map<string, readonly ProxyEndpoint[]>;
  /** The UIDs of the pods in the slices, once they were needed. */
  uids?: readonly string[];
}

const none: readonly ProxyEndpoint[] = [];

export function serviceKey({ metadata }: Service): string {
  return `${metadata.namespace}/${metadata.name}`;
}

/** The stored EndpointSlices, by Service. */
export class EndpointIndex {
  readonly #state: ClusterState;
  readonly #entries = new Map<string, Entry>();

  constructor(state: ClusterState) {
    this.#state = state;
  }

  update(slice: EndpointSlice, isDeleted: boolean): void {
    const { namespace, name, labels } = slice.metadata;
    const key = `${namespace}/${labels?.['kubernetes.io/service-name']}`;
    const slices = this.#entries.get(key)?.slices ?? new Map<string, EndpointSlice>();
    if (isDeleted) slices.delete(name);
    else slices.set(name, slice);
    if (slices.size === 0) this.#entries.delete(key);
    else this.#entries.set(key, { slices, published: new Map() });
  }

  /** Returns the ready endpoints, which are also the DNS records. The list is the same until a slice changes. */
  published(service: Service, { name = '' }: ServicePort): readonly ProxyEndpoint[] {
    const entry = this.#entries.get(serviceKey(service));
    if (entry === undefined) return none;
    const known = entry.published.get(name);
    if (known !== undefined) return known;
    const slices = [...entry.slices.values()].map((slice) => ({
      ...slice,
      endpoints: slice.endpoints?.filter(({ conditions }) => conditions?.ready !== false) ?? null,
    }));
    const { cluster } = selectEndpoints(name, 'TCP', slices, { nodeName: '' });
    entry.published.set(name, cluster);
    return cluster;
  }

  /** Returns the Service's pods that have an address, whether or not they are ready. */
  members(service: Service): readonly Pod[] {
    const entry = this.#entries.get(serviceKey(service));
    if (entry === undefined) return [];
    entry.uids ??= [
      ...new Set(
        [...entry.slices.values()]
          .flatMap(({ endpoints }) => endpoints ?? [])
          .map(({ targetRef }) => targetRef?.uid ?? ''),
      ),
    ];
    return entry.uids
      .map((uid) => this.#state.byUid(uid) as Pod | undefined)
      .filter((pod) => pod !== undefined);
  }
}
