import {
  aggregatedDiscovery,
  apiGroup,
  apiGroupList,
  apiResourceList,
  apiVersions,
} from '../../api/meta/discovery.ts';
import type { GroupVersion, Json } from '../../api/meta/discovery.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import type { ServedResource } from '../../api/meta/resource.ts';
import type { HttpRequest, HttpResponse } from '../../platform/http.ts';
import type { Address } from '../../platform/network.ts';
import { negotiateDiscovery } from '../serialization/negotiation.ts';
import { Document, matchesEtag, notModified } from './document.ts';

/**
 * Serves API discovery: /api, /apis and the paths below them. The two roots also support aggregated
 * discovery.
 */
export class DiscoveryDocuments {
  readonly #resources: readonly ServedResource[];
  readonly #stale: readonly GroupVersion[];
  readonly #advertise: Address;
  readonly #documents = new Map<string, Document>();

  constructor(resources: readonly ServedResource[], stale: readonly GroupVersion[], advertise: Address) {
    this.#resources = resources;
    this.#stale = stale;
    this.#advertise = advertise;
  }

  /**
   * Takes the segments of the path. Returns undefined if there is no such document. Throws ApiError
   * NotAcceptable.
   */
  handle(request: HttpRequest, parts: readonly string[], query: URLSearchParams): HttpResponse | undefined {
    const [root, ...below] = parts;
    if (root !== 'api' && root !== 'apis') return undefined;
    const plain = this.#document(parts.join('/'), () => this.#legacy(root, below));
    if (plain === undefined) return undefined;
    const { serializer, aggregated: version } = negotiateDiscovery(request, query, below.length === 0);
    if (version === undefined) return plain.respondWith(serializer);
    const document = this.#document(`${root} ${version}`, () =>
      aggregatedDiscovery(this.#resources, root, version, this.#stale),
    )!;
    const etag = `"${document.hash}"`;
    const caching = { 'cache-control': 'public', etag, vary: 'Accept' };
    if (matchesEtag(request, etag)) return notModified(caching);
    const type = `${serializer.contentType};g=apidiscovery.k8s.io;v=${version};as=APIGroupDiscoveryList`;
    return document.respondWith(serializer, { 'content-type': type, ...caching });
  }

  /** Caches only documents that exist, so the served resources bound the cache. */
  #document(key: string, build: () => Json | undefined): Document | undefined {
    const known = this.#documents.get(key);
    if (known !== undefined) return known;
    const value = build();
    if (value === undefined) return undefined;
    const document = new Document(value as JsonMap);
    this.#documents.set(key, document);
    return document;
  }

  #legacy(root: 'api' | 'apis', below: readonly string[]): Json | undefined {
    const [first = '', second = ''] = below;
    if (root === 'api') {
      if (below.length === 0) return apiVersions(`${this.#advertise.host}:${this.#advertise.port}`);
      return below.length === 1 ? apiResourceList(this.#resources, '', first) : undefined;
    }
    switch (below.length) {
      case 0:
        return apiGroupList([...this.#resources, ...this.#stale]);
      case 1:
        return apiGroup([...this.#resources, ...this.#stale], first);
      case 2:
        return apiResourceList(this.#resources, first, second);
      default:
        return undefined;
    }
  }
}
