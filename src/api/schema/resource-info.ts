import { must } from '../../base/assert.ts';
import { splitGroupVersion } from '../meta/resource.ts';
import type { Resource, Subresource, Verb } from '../meta/resource.ts';
import { columnsOf } from './columns.ts';
import { text } from './generated/resources.ts';
import { selectableFields } from './selectable-fields.ts';

/** The description of a Kubernetes resource, independent of how drydock serves it. */
export interface ResourceInfo extends Pick<
  Resource,
  | 'group'
  | 'version'
  | 'resource'
  | 'singular'
  | 'kind'
  | 'namespaced'
  | 'verbs'
  | 'shortNames'
  | 'categories'
  | 'columns'
  | 'selectableFields'
> {
  /** Undefined for resources that are never stored, such as reviews and bindings. */
  readonly storagePrefix: string | undefined;
  /** All subresources of a default kube-apiserver, sorted by name. */
  readonly subresources: readonly Subresource[];
}

/**
 * Returns the description of a resource, such as `deployments` in `apps/v1`.
 *
 * @throws AssertionError if the resource is unknown
 */
export function resourceInfo(groupVersion: string, resource: string): ResourceInfo {
  const block = must(
    blocks().get(`${groupVersion} ${resource}`),
    () => `unknown resource ${resource} in ${groupVersion}`,
  );
  return readBlock(block);
}

/** Returns the descriptions of all resources that a default kube-apiserver serves. */
export function allResourceInfos(): readonly ResourceInfo[] {
  return [...blocks().values()].map(readBlock);
}

let known: ReadonlyMap<string, readonly string[]> | undefined;

/** Returns the lines of each resource, keyed by group version and plural name. */
function blocks(): ReadonlyMap<string, readonly string[]> {
  known ??= new Map(
    text
      .trim()
      .split(/\n(?! )/)
      .map((block) => {
        const [groupVersion, resource] = block.split(' ', 2);
        return [`${groupVersion} ${resource}`, block.split('\n')];
      }),
  );
  return known;
}

function readBlock([header = '', ...lines]: readonly string[]): ResourceInfo {
  const [groupVersion = '', resource = '', singular = '', kind = '', scope, prefix = '-'] = header.split(' ');
  const rows = lines.map((line) => line.trim().split(' '));
  const of = (word: string): readonly (readonly string[])[] =>
    rows.filter(([first]) => first === word).map(([, ...rest]) => rest);
  const list = (word: string): readonly string[] => of(word)[0]?.[0]?.split(',') ?? [];
  return {
    ...splitGroupVersion(groupVersion),
    resource,
    singular,
    kind,
    namespaced: scope === 'namespaced',
    verbs: list('verbs') as readonly Verb[],
    shortNames: list('short'),
    categories: list('categories'),
    storagePrefix: prefix === '-' ? undefined : prefix,
    subresources: of('sub').map(([name = '', subGroupVersion = '', subKind = '', verbs = '']) => ({
      name,
      kind: subKind,
      ...splitGroupVersion(subGroupVersion),
      verbs: verbs.split(',') as readonly Verb[],
    })),
    columns: columnsOf(`${groupVersion}/${kind}`),
    selectableFields: selectableFields[`${groupVersion}/${kind}`] ?? [],
  };
}
