import { documentName, type SourceTree } from './source-tree.ts';
import { storagePrefixes } from './supplements.ts';

/** An entry of a discovery document. A subresource has a name such as `pods/log`. */
interface ApiResource {
  readonly name: string;
  readonly singularName: string;
  readonly kind: string;
  readonly namespaced: boolean;
  readonly verbs: readonly string[];
  readonly shortNames?: readonly string[];
  readonly categories?: readonly string[];
  readonly group?: string;
  readonly version?: string;
}

/** Returns all group versions, in discovery order. */
export function readGroupVersions(tree: SourceTree): readonly string[] {
  const all = tree.read('api/discovery/apis.json', (text) => {
    const { groups } = JSON.parse(text) as { groups: { versions: { groupVersion: string }[] }[] };
    return groups.flatMap(({ versions }) => versions.map(({ groupVersion }) => groupVersion));
  });
  return ['v1', ...all];
}

/**
 * Renders the resources of a default kube-apiserver as one block each, in discovery order:
 *
 *   v1 pods pod Pod namespaced /registry/pods
 *     verbs create,delete,…
 *     short po
 *     categories all
 *     sub eviction policy/v1 Eviction create
 *
 * The first line has the group version, plural, singular, kind, scope and key prefix (- if it is not stored).
 */
export function resourcesText(tree: SourceTree, groupVersions: readonly string[]): string {
  return groupVersions
    .flatMap((groupVersion) =>
      tree.read(`api/discovery/${documentName(groupVersion)}.json`, (text) => {
        const { resources } = JSON.parse(text) as { resources: ApiResource[] };
        return resources
          .filter(({ name }) => !name.includes('/'))
          .flatMap((one) => blockOf(groupVersion, one, resources));
      }),
    )
    .join('\n');
}

function blockOf(groupVersion: string, one: ApiResource, all: readonly ApiResource[]): readonly string[] {
  const scope = one.namespaced ? 'namespaced' : 'cluster';
  const prefix = one.verbs.includes('watch') ? `/registry/${storagePrefixes[one.name] ?? one.name}` : '-';
  return [
    `${groupVersion} ${one.name} ${one.singularName} ${one.kind} ${scope} ${prefix}`,
    `  verbs ${one.verbs.join(',')}`,
    ...(one.shortNames === undefined ? [] : [`  short ${one.shortNames.join(',')}`]),
    ...(one.categories === undefined ? [] : [`  categories ${one.categories.join(',')}`]),
    ...all
      .filter(({ name }) => name.startsWith(`${one.name}/`))
      .map(({ name, group, version, kind, verbs }) => {
        const own = [group, version].filter(Boolean).join('/') || groupVersion;
        return `  sub ${name.slice(one.name.length + 1)} ${own} ${kind} ${verbs.join(',')}`;
      }),
  ];
}
