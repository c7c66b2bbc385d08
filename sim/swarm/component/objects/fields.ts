/** The fields of a kind as a tree. It is derived from the schema, so a new field needs no entry anywhere. */

import type { Field, FieldType, Struct } from '../../../../src/api/schema/schema.ts';
import { hasFields, type FieldRule } from '../../../../src/api/support/field-rule.ts';
import { podRules } from '../../../../src/api/support/pod-fields.ts';
import { serviceRules } from '../../../../src/api/support/service-fields.ts';
import { claimRules, persistentVolumeRules } from '../../../../src/api/support/storage-fields.ts';

export interface FieldNode {
  readonly field: Field;
  /** The field's type, or that of its items. */
  readonly item: FieldType;
  /** The keys under which a vocabulary can list the field, the most specific first. */
  readonly keys: readonly string[];
  readonly children: readonly FieldNode[];
  /** About the number of leaves. It is 0 for a field that users do not write, or that drydock does not support. */
  readonly size: number;
}

const unsupported: Readonly<Record<string, readonly FieldRule[]>> = {
  PodSpec: podRules,
  ServiceSpec: serviceRules,
  PersistentVolumeSpec: persistentVolumeRules,
  PersistentVolumeClaimSpec: claimRules,
};
const ignored = new Set([
  ...Object.entries(unsupported).flatMap(([type, rules]) =>
    rules
      .filter(({ when }) => when === undefined || when === hasFields)
      .map(({ path }) => [type, ...path].join('.')),
  ),
  // The API server rejects or drops these.
  'PodTemplateSpec.spec.ephemeralContainers',
  ...'lifecycle livenessProbe readinessProbe startupProbe ports resources resizePolicy restartPolicy restartPolicyRules'
    .split(' ')
    .map((name) => `EphemeralContainer.${name}`),
  'NodeSpec.configSource',
  'Endpoint.deprecatedTopology',
]);
/** A controller mostly copies a template, so its many fields must not crowd out those of the kind. */
const sizes: Readonly<Record<string, number>> = {
  PodTemplateSpec: 4,
  JobTemplateSpec: 4,
  EphemeralContainer: 4,
  PersistentVolumeClaim: 1,
  ObjectMeta: 0.5,
};
const trees = new WeakMap<Struct, readonly FieldNode[]>();

export function fieldsOf(kind: Struct): readonly FieldNode[] {
  return trees.getOrInsertComputed(kind, () => buildTree(kind, [], []));
}

function buildTree(struct: Struct, above: readonly Struct[], prefixes: readonly string[]): FieldNode[] {
  if (above.includes(struct)) return [];
  return struct.fields.map((field) => {
    const { name, type } = field;
    const item = type.kind === 'list' || type.kind === 'map' ? type.element : type;
    const paths = [...[...prefixes, shortName(struct.name)].map((prefix) => `${prefix}.${name}`), name];
    const children = item.kind === 'struct' ? buildTree(item.struct, [...above, struct], paths) : [];
    const named = type.kind === 'map' ? type : item;
    const typeName = shortName(named.name ?? (named.kind === 'scalar' ? named.scalar : named.kind));
    const isDrawn = isWrittenByUsers(struct, name) && !paths.some((path) => ignored.has(path));
    const size = sizes[typeName] ?? (children.reduce((sum, child) => sum + child.size, 0) || 1);
    const keys = [...paths, ...(/seconds/i.test(name) ? ['seconds'] : []), typeName];
    return { field, item, keys, children, size: isDrawn ? size : 0 };
  });
}

function isWrittenByUsers(struct: Struct, name: string): boolean {
  if (struct.name === 'meta/v1.ObjectMeta') return ['labels', 'annotations', 'finalizers'].includes(name);
  return !struct.byName.has('metadata') || !['apiVersion', 'kind', 'status'].includes(name);
}

function shortName(typeName: string): string {
  return typeName.slice(typeName.lastIndexOf('.') + 1);
}

/** Returns the fields along a path such as `spec.containers.image`, or undefined if the kind does not have it. */
export function findPath(kind: Struct, path: string): readonly FieldNode[] | undefined {
  const nodes: FieldNode[] = [];
  for (const name of path.split('.')) {
    const node = (nodes.at(-1)?.children ?? fieldsOf(kind)).find(({ field }) => field.name === name);
    if (node === undefined) return undefined;
    nodes.push(node);
  }
  return nodes;
}
