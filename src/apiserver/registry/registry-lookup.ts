import type { Resource } from '../../api/meta/resource.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import type { Registry } from './registry.ts';

/**
 * Finds the registries of served resources. Admission plugins and authorizers read other objects through it.
 */
export interface RegistryLookup {
  /** The served resources, in the order in which they were added. */
  readonly resources: readonly Resource[];
  find(group: string, version: string, resource: string): Resource | undefined;
  of(resource: Resource): Registry;
  /** Returns the registry of a core/v1 resource that is always served. */
  core(name: string): Registry;
  /**
   * Converts an object to another version of its kind. Rejects with ApiError if a conversion webhook fails.
   */
  convert(object: ApiObject, from: Resource, to: Resource): Promise<ApiObject>;
}
