import { builtinResources } from '../../api/meta/resources.ts';

/** A resource without its version, as an EncryptionConfiguration names it. The core group is empty. */
export interface GroupResource {
  readonly group: string;
  readonly resource: string;
}

export const registryPrefix = '/registry';

let builtinByPath: ReadonlyMap<string, readonly GroupResource[]> | undefined;

/**
 * Returns the resources whose objects are stored at `path`, which is a key without `/registry/`. Events
 * belong to two groups. Keys that hold no API object, such as the leases of API servers, have no resource.
 */
export function resourcesStoredAt(path: string): readonly GroupResource[] {
  builtinByPath ??= indexBuiltinResources();
  const [first = '', second = ''] = path.split('/', 2);
  const builtin = builtinByPath.get(first) ?? builtinByPath.get(`${first}/${second}`);
  // The group of a custom resource always contains a dot.
  return builtin ?? (first.includes('.') ? [{ group: first, resource: second }] : []);
}

function indexBuiltinResources(): ReadonlyMap<string, readonly GroupResource[]> {
  const byPath = new Map<string, readonly GroupResource[]>();
  for (const { group, resource, storagePrefix } of builtinResources) {
    const path = storagePrefix.slice(registryPrefix.length + 1);
    const known = byPath.get(path) ?? [];
    if (!known.some((one) => one.group === group)) byPath.set(path, [...known, { group, resource }]);
  }
  return byPath;
}
