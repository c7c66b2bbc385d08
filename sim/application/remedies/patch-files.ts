/** Formats changes for kustomize: strategic merge patches, and new objects, which a patch cannot create. */

import { equalJson, isMap, mapOf, textOf, type JsonMap } from '../../../src/api/formats/json.ts';
import { formatYaml } from '../../../src/api/yaml/format.ts';
import { fieldAt } from '../../manifests/fields.ts';
import { releaseAnnotation } from '../../manifests/manifest.ts';
import type { Finding } from '../findings/finding.ts';
import type { Change } from './draft.ts';

export const patchHeader = '# Written by `drydock sim test --patch`.';

/** The lists that patches change and kustomize merges by name. */
const namedLists = new Set(['containers', 'initContainers', 'env', 'webhooks']);
/** The lists that kustomize would merge by several keys. It replaces all other lists. */
const keyedLists = new Set(['ports', 'topologySpreadConstraints']);

interface Pair {
  readonly patches: string;
  readonly resources: string;
}

/** `names` are those of the two files. `anyObject` gets an empty patch if none changes, as kustomize needs one. */
export function patchFiles(
  changes: readonly Change[],
  names: Pair,
  anyObject: object,
  findings: readonly Finding[],
): Pair {
  const header = [
    `${patchHeader} Add both files to a kustomization:`,
    `#   resources: [YOUR_MANIFESTS, ${JSON.stringify(names.resources)}]`,
    `#   patches: [{path: ${JSON.stringify(names.patches)}}]`,
    ...changes.flatMap(releaseLines),
    ...findings.flatMap(conditionLines),
    '',
  ].join('\n');
  const fileOf = (documents: readonly unknown[]): string =>
    header + documents.map((one) => formatYaml(one)).join('---\n');
  const patches = changes.flatMap(({ before, after }) =>
    before === undefined ? [] : { ...identityOf(after), ...difference(before, after) },
  );
  return {
    patches: fileOf(patches.length > 0 ? patches : [identityOf(mapOf(anyObject))]),
    resources: fileOf(changes.flatMap(({ before, after }) => (before === undefined ? after : []))),
  };
}

function releaseLines({ after }: Change): readonly string[] {
  const release = textOf(fieldAt(after, 'metadata', 'annotations', releaseAnnotation));
  const line = `# Put the change of ${textOf(after['kind'])} ${textOf(fieldAt(after, 'metadata', 'name'))} into the values or patches of ${release} instead.`;
  return release === '' ? [] : [line.replaceAll(/[\s\u0085]/g, ' ')];
}

function conditionLines({ id, remedy }: Finding): readonly string[] {
  if (remedy?.isVerified !== true) return [];
  const lines = ['#', `# ${id}: ${remedy.text}`, `# Apply it only if ${remedy.condition}.`];
  // A line break in a name would end the comment.
  return lines.map((line) => line.replaceAll(/[\s\u0085]/g, ' '));
}

function identityOf({ apiVersion, kind, metadata }: JsonMap): JsonMap {
  const { name, namespace } = mapOf(metadata);
  return { apiVersion, kind, metadata: { name, ...(Boolean(namespace) && { namespace }) } };
}

function difference(before: JsonMap, after: JsonMap): JsonMap {
  return Object.fromEntries(
    Object.keys({ ...before, ...after })
      .filter((key) => !equalJson(before[key], after[key]))
      .map((key) => [key, fieldPatch(key, before[key], after[key])]),
  );
}

function fieldPatch(key: string, before: unknown, after: unknown): unknown {
  if (isMap(before) && isMap(after)) return difference(before, after);
  if (!Array.isArray(before) || !Array.isArray(after)) return after ?? null;
  if (keyedLists.has(key)) return [...after, { $patch: 'replace' }];
  if (!namedLists.has(key)) return after;
  const [old, current] = [before.map(mapOf), after.map(mapOf)];
  // Unchanged items are named too, because kustomize moves the items of a patch to the front.
  return [
    ...current.map((item) => ({
      name: item['name'],
      ...difference(old.find(({ name }) => name === item['name']) ?? {}, item),
    })),
    ...old
      .filter((item) => !current.some(({ name }) => name === item['name']))
      .map(({ name }) => ({ name, $patch: 'delete' })),
  ];
}
