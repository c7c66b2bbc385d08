import { must } from '../../base/assert.ts';
import { isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { splitGroupVersion } from '../meta/resource.ts';
import type { Resource, Subresource, Verb } from '../meta/resource.ts';
import { columnsOf } from './columns.ts';
import { CustomStrategy } from './custom-strategy.ts';
import { parseJsonPath } from './json-path.ts';
import { versionSchemasOf, storedAs } from './storage-conversion.ts';
import { compareVersions } from './version-order.ts';

/**
 * This directory implements custom resources. A CustomResourceDefinition becomes one `Resource` per served
 * version, which the rest of the server treats like the built-in ones in kinds/.
 *
 * The code is pure, like all of src/api. src/apiserver/definitions decides what is served and when.
 *
 * Invariants:
 * - A schema is compiled once per served version, on first use: into types for pruning and defaulting, and
 *   into CEL programs.
 * - Every definition that `validateDefinition` accepts can be served. Its errors match those of
 *   kube-apiserver.
 * - An object is validated in this order: metadata, schema constraints, embedded resources, list types, CEL
 *   rules. The rules run only on objects that have the right structure.
 */

const verbs: readonly Verb[] = [
  'delete',
  'deletecollection',
  'get',
  'list',
  'patch',
  'create',
  'update',
  'watch',
];
const subresourceVerbs: readonly Verb[] = ['get', 'patch', 'update'];

/** Builds the resource for one version of `definition`. */
export function resourceOf(definition: JsonMap, versionName: string): Resource {
  const spec = mapOf(definition['spec']);
  const versions = listOf(spec['versions']).map(mapOf);
  const version = must(
    versions.find(({ name }) => name === versionName),
    () => `definition has no version ${versionName}`,
  );
  const storage = textOf(versions.find((one) => one['storage'] === true)?.['name']);
  // If the requested names conflict with another definition, the accepted names remain in use.
  const accepted = mapOf(mapOf(definition['status'])['acceptedNames']);
  const names = textOf(accepted['plural']) === '' ? mapOf(spec['names']) : accepted;
  const group = textOf(spec['group']);
  const kind = textOf(names['kind']);
  const plural = textOf(names['plural']);
  const [seen, stored] = [`${group}/${versionName}`, `${group}/${storage}`];
  const forms = versionSchemasOf(group, kind, versions);
  const form = must(forms(seen));
  const conversion = mapOf(spec['conversion']);
  const converts = conversion['strategy'] === 'Webhook';
  const { columns, cellsOf } = columnsOf(listOf(version['additionalPrinterColumns']).map(mapOf));
  const { status, scale } = mapOf(version['subresources']);
  const selectable = listOf(version['selectableFields']).map((field) => textOf(mapOf(field)['jsonPath']));
  const namespaced = spec['scope'] === 'Namespaced';
  const strategy = new CustomStrategy({ form, namespaced, hasStatus: isMap(status), scale: mapOf(scale) });
  const unserved = new Map<string, Resource>();
  const subresource = (
    name: string,
    kindOf: Pick<Subresource, 'group' | 'version' | 'kind'>,
  ): Subresource => ({
    name,
    ...kindOf,
    verbs: subresourceVerbs,
  });
  return {
    group,
    version: versionName,
    resource: plural,
    singular: textOf(names['singular']),
    kind,
    namespaced,
    shortNames: listOf(names['shortNames']).map(textOf),
    categories: listOf(names['categories']).map(textOf),
    verbs,
    storagePrefix: `/registry/${group}/${plural}`,
    get schema() {
      return form.struct;
    },
    subresources: [
      ...(isMap(status) ? [subresource('status', { group, version: versionName, kind })] : []),
      ...(isMap(scale) ? [subresource('scale', { group: 'autoscaling', version: 'v1', kind: 'Scale' })] : []),
    ],
    ...(isMap(scale) ? { scaling: scalingOf(scale) } : {}),
    ...(version['deprecated'] === true ? { deprecation: deprecationOf(spec, version) } : {}),
    columns,
    cellsOf: (object, nowMillis) => cellsOf(object as unknown as JsonMap, nowMillis),
    selectableFields: selectable.map((path) => path.slice(1)),
    fieldReader(label) {
      if (label === 'metadata.name') return ({ metadata }) => metadata.name;
      if (label === 'metadata.namespace' && namespaced) return ({ metadata }) => metadata.namespace ?? '';
      const read = selectable.includes(`.${label}`) ? parseJsonPath(`.${label}`) : undefined;
      return read && ((object) => fieldText(read(object)[0]));
    },
    ...(converts && { conversion: { storedVersion: stored, webhook: mapOf(conversion['webhook']) } }),
    // With a conversion webhook, objects from the store have already been converted to this version.
    storedAs: storedAs(forms, seen, converts ? seen : stored),
    storageVersion: storage,
    findUnservedVersion(apiVersion) {
      if (!unserved.has(apiVersion) && forms(apiVersion) !== undefined)
        unserved.set(apiVersion, resourceOf(definition, splitGroupVersion(apiVersion).version));
      return unserved.get(apiVersion);
    },
    isCustom: true,
    ...(textOf(names['listKind']) !== '' && { listKind: textOf(names['listKind']) }),
    publishedSchema: form.schema,
    strategy,
  };
}

function fieldText(value: unknown): string {
  return value === undefined || value === null ? '' : String(value as string | number | boolean);
}

function scalingOf(scale: JsonMap): NonNullable<Resource['scaling']> {
  const stepsOf = (path: unknown): readonly string[] => textOf(path).split('.').slice(1);
  const selector = parseJsonPath(textOf(scale['labelSelectorPath']));
  return {
    specReplicas: stepsOf(scale['specReplicasPath']),
    statusReplicas: stepsOf(scale['statusReplicasPath']),
    selectorOf: (object) => (scale['labelSelectorPath'] === undefined ? '' : textOf(selector?.(object)[0])),
  };
}

/**
 * Returns the warning for a deprecated version: its `deprecationWarning`, or a default that names a newer
 * version.
 */
function deprecationOf(spec: JsonMap, version: JsonMap): string {
  if (typeof version['deprecationWarning'] === 'string') return version['deprecationWarning'];
  const [group, kind] = [textOf(spec['group']), textOf(mapOf(spec['names'])['kind'])];
  const name = textOf(version['name']);
  const [newest] = listOf(spec['versions'])
    .map(mapOf)
    .filter((one) => one['served'] === true && one['deprecated'] !== true)
    .map((one) => textOf(one['name']))
    .filter((other) => compareVersions(other, name) < 0)
    .toSorted(compareVersions);
  const instead = newest === undefined ? '' : `; use ${group}/${newest} ${kind}`;
  return `${group}/${name} ${kind} is deprecated${instead}`;
}
