import type { ApiObject } from '../api/types/meta.ts';
import type { ApiClient, ResourceRef } from './api-client.ts';

/** A resource that the server serves, with its supported verbs. */
export interface ServedRef extends ResourceRef<ApiObject> {
  readonly verbs: readonly string[];
}

export interface Discovery {
  /** Every resource, in the server's preferred version. */
  readonly served: readonly ServedRef[];
  /**
   * Each `group/version` whose aggregated API server is unavailable. Its resources may be missing from
   * `served`.
   */
  readonly stale: readonly string[];
}

/** The fields of an apidiscovery.k8s.io/v2 list that we read. */
interface GroupList {
  readonly items: readonly {
    readonly metadata?: { readonly name?: string };
    readonly versions?: readonly {
      readonly version: string;
      readonly freshness?: 'Current' | 'Stale';
      readonly resources?: readonly {
        readonly resource: string;
        readonly responseKind: { readonly kind: string };
        readonly scope: 'Namespaced' | 'Cluster';
        readonly verbs: readonly string[];
      }[];
    }[];
  }[];
}

const accept = 'application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList';

/** Discovers all resources. Rejects with ApiError or NetworkError. */
export async function discoverResources(client: ApiClient): Promise<Discovery> {
  const found = new Map<string, ServedRef>();
  const stale: string[] = [];
  for (const root of ['/api', '/apis']) {
    const { items } = (await client.read(root, accept)) as GroupList;
    for (const { metadata, versions = [] } of items) {
      const group = metadata?.name ?? '';
      for (const { version, freshness, resources = [] } of versions) {
        if (freshness === 'Stale') stale.push(`${group}/${version}`);
        for (const { resource, responseKind, scope, verbs } of resources) {
          const name = `${resource}.${group}`;
          if (found.has(name)) continue;
          const namespaced = scope === 'Namespaced';
          found.set(name, { group, version, resource, kind: responseKind.kind, namespaced, verbs });
        }
      }
    }
  }
  return { served: [...found.values()], stale };
}
