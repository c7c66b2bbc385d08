import { listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';

/** What volumes and the claims to them have in common. */

/** How a claim or a volume named its class before there was a field for it. */
export const classAnnotation = 'volume.beta.kubernetes.io/storage-class';

/** The class by its field or, as it once was, by an annotation. */
export function storageClassOf(object: JsonMap): string {
  const annotation = mapOf(mapOf(object['metadata'])['annotations'])[classAnnotation];
  return typeof annotation === 'string' ? annotation : textOf(mapOf(object['spec'])['storageClassName']);
}

export function classAnnotationWarnings(object: JsonMap): readonly string[] {
  const annotation = mapOf(mapOf(object['metadata'])['annotations'])[classAnnotation];
  if (annotation === undefined) return [];
  return [
    `metadata.annotations[${classAnnotation}]: deprecated since v1.8; use "storageClassName" attribute instead`,
  ];
}

const modeNames: readonly (readonly [mode: string, short: string])[] = [
  ['ReadWriteOnce', 'RWO'],
  ['ReadOnlyMany', 'ROX'],
  ['ReadWriteMany', 'RWX'],
  ['ReadWriteOncePod', 'RWOP'],
];

/** `RWO,ROX`, whatever the order in which they are said. */
export function accessModesText(modes: unknown): string {
  const given = listOf(modes);
  return modeNames
    .filter(([mode]) => given.includes(mode))
    .map(([, short]) => short)
    .join(',');
}
