import { apiVersionOf } from '../../api/meta/resource.ts';
import type { Resource } from '../../api/meta/resource.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import { isApiError } from '../../api/meta/status.ts';
import type { ApiObject, NewObject, ObjectMeta } from '../../api/types/meta.ts';
import type { Registries } from '../registry/registries.ts';
import { ownWrites } from '../requests/write-options.ts';

/** An object that the server creates at bootstrap if it does not exist. */
export interface BootstrapObject {
  /** The object's resource. If that is not served, the object is skipped. */
  readonly place: Pick<Resource, 'group' | 'version' | 'resource'>;
  readonly metadata: Partial<ObjectMeta> & { readonly name: string };
  /** All fields except kind, apiVersion and metadata. */
  readonly fields: Readonly<Record<string, unknown>>;
  /**
   * Returns the fields to replace in an existing object, or undefined if there are none. If unset, an
   * existing object is never changed.
   */
  missingIn?(existing: JsonMap): JsonMap | undefined;
}

export const namespaces: readonly BootstrapObject[] = [
  'default',
  'kube-system',
  'kube-public',
  'kube-node-lease',
].map((name) => ({
  place: { group: '', version: 'v1', resource: 'namespaces' },
  metadata: { name },
  fields: {},
}));

export const priorityClasses: readonly BootstrapObject[] = [
  {
    name: 'system-node-critical',
    value: 2_000_001_000,
    description: 'Used for system critical pods that must not be moved from their current node.',
  },
  {
    name: 'system-cluster-critical',
    value: 2_000_000_000,
    description:
      'Used for system critical pods that must run in the cluster, but can be moved to another node if necessary.',
  },
].map(({ name, ...fields }) => ({
  place: { group: 'scheduling.k8s.io', version: 'v1', resource: 'priorityclasses' },
  metadata: { name },
  fields,
}));

/** Returns the default ServiceCIDR. */
export function serviceRange(cidrs: readonly string[]): BootstrapObject {
  return {
    place: { group: 'networking.k8s.io', version: 'v1', resource: 'servicecidrs' },
    metadata: { name: 'kubernetes' },
    fields: { spec: { cidrs } },
  };
}

/**
 * Returns the `kubernetes` service. `address` is its cluster IP, and `port` is the port on which servers
 * listen.
 */
export function apiService(address: string, port: number, nodePort?: number): BootstrapObject {
  return {
    place: { group: '', version: 'v1', resource: 'services' },
    metadata: {
      name: 'kubernetes',
      namespace: 'default',
      labels: { component: 'apiserver', provider: 'kubernetes' },
    },
    fields: {
      spec: {
        type: nodePort === undefined ? 'ClusterIP' : 'NodePort',
        clusterIP: address,
        ports: [
          {
            name: 'https',
            protocol: 'TCP',
            port: 443,
            targetPort: port,
            ...(nodePort !== undefined && { nodePort }),
          },
        ],
        sessionAffinity: 'None',
        ipFamilyPolicy: 'SingleStack',
      },
    },
  };
}

/**
 * Creates or completes a bootstrap object. Resolves `raced` if another server created it at the same time.
 * Rejects with EtcdError if the store is unavailable.
 */
export async function ensureObject(
  registries: Registries,
  { place, metadata, fields, missingIn }: BootstrapObject,
): Promise<'done' | 'raced'> {
  const resource = registries.find(place.group, place.version, place.resource);
  if (resource === undefined) return 'done';
  const registry = registries.of(resource);
  const { namespace, name } = metadata;
  try {
    // Read first, so that an existing object does not cost a write at every start.
    const existing = await registry.get(namespace, name);
    if (missingIn?.(existing as unknown as JsonMap) === undefined) return 'done';
    const complete = (current: ApiObject | undefined): ApiObject =>
      ({ ...current, ...missingIn(current as unknown as JsonMap) }) as ApiObject;
    await registry.update(namespace, name, complete, ownWrites);
    return 'done';
  } catch (error) {
    if (!isApiError(error, 'NotFound')) throw error;
  }
  const object: NewObject<ApiObject> = {
    kind: resource.kind,
    apiVersion: apiVersionOf(resource),
    metadata,
    ...fields,
  };
  try {
    await registry.create(object, namespace, ownWrites);
    return 'done';
  } catch (error) {
    if (!isApiError(error, 'AlreadyExists')) throw error;
    return 'raced';
  }
}
