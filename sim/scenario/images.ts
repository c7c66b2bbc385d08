/** The key `images` of a scenario: where a real run finds its images, and which of them run as stand-ins. */

import { listOf, mapOf, textOf } from '../../src/api/formats/json.ts';
import type { Manifest } from '../manifests/manifest.ts';
import { podTemplateOf } from '../manifests/pod-templates.ts';
import { either, objectSchema, type Report, type Schema } from '../cluster/input/schema.ts';

export type RawImageSource =
  | string
  | { readonly archive: string; readonly name?: string }
  | { readonly 'stand-in': string }
  | { readonly registries: string };

/** Paths are absolute, or relative to the working directory. */
export interface ImageSources {
  /** `name` selects or renames one image. `index` is the item's place in `images`. */
  readonly archives: readonly { readonly path: string; readonly name?: string; readonly index: number }[];
  /** Patterns of the images that stand-ins replace. */
  readonly standIns: readonly { readonly pattern: string; readonly index: number }[];
  /** Files in the format of `drydock agent --private-registry`. A valid scenario has at most one. */
  readonly registries: readonly { readonly path: string; readonly index: number }[];
}

const text = (description: string): Schema => ({ type: 'string', minLength: 1, description });
const archive = text('the path of a saved image, such as redis.tar');
const hasKey = (key: string): Schema => ({ type: 'object', required: [key] });

export const imagesSchema: Schema = {
  type: 'array',
  items: either(
    hasKey('stand-in'),
    objectSchema({ 'stand-in': text('an image, in which * matches any text') }),
    either(
      hasKey('registries'),
      objectSchema({ registries: text('the path of a file with mirrors, CAs and credentials') }),
      either(
        { type: 'object' },
        objectSchema({ archive, name: text('the image name that pods refer to') }, ['archive']),
        archive,
      ),
    ),
  ),
};

/** `directory` is that of the scenario's file, with a slash at its end unless it is empty. */
export function readImageSources(items: readonly RawImageSource[], directory: string): ImageSources {
  const locate = (path: string): string => (path.startsWith('/') ? path : directory + path);
  const all = items.map((item, index) => ({
    ...(typeof item === 'string' ? { archive: item } : item),
    index,
  }));
  return {
    archives: all.flatMap((item) => {
      if (!('archive' in item)) return [];
      const { archive: path, ...rest } = item;
      return { path: locate(path), ...rest };
    }),
    standIns: all.flatMap((item) =>
      'stand-in' in item ? { pattern: item['stand-in'], index: item.index } : [],
    ),
    registries: all.flatMap((item) =>
      'registries' in item ? { path: locate(item.registries), index: item.index } : [],
    ),
  };
}

/** Returns the regular expression, valid in JavaScript and in CEL, that matches the images of a pattern. */
export function standInExpression(pattern: string): string {
  const literal = (part: string): string => part.replaceAll(/[$()+.?[\\\]^{|}]/g, '\\$&');
  // As in a behaviour's `image`, a pattern may omit the registry and leading directories, and the tag and the digest.
  return `^(.*/)?${pattern.split('*').map(literal).join('.*')}(:[^/@]*)?(@.*)?$`;
}

/** Reports whether a container with this image runs a stand-in. */
export function isStandIn({ standIns }: ImageSources, image: string): boolean {
  return (
    image !== 'host' && standIns.some(({ pattern }) => new RegExp(standInExpression(pattern)).test(image))
  );
}

/** Returns the images of an object's pods, except for `host`. */
export function imagesOf(manifest: Manifest): readonly string[] {
  const { initContainers, containers } = mapOf(podTemplateOf(manifest)?.['spec']);
  return [...listOf(initContainers), ...listOf(containers)]
    .map((container) => textOf(mapOf(container)['image']))
    .filter((image) => image !== '' && image !== 'host');
}

interface ImageKeys {
  readonly modes?: readonly string[];
  readonly images?: readonly RawImageSource[];
  readonly 'settle-timeout'?: string;
  readonly cluster: { readonly store?: unknown; readonly agents?: unknown };
}

/** Reports the uses of `images` and `settle-timeout` that could have no effect. */
export function validateImages(raw: ImageKeys, report: Report): void {
  for (const key of ['images', 'settle-timeout'] as const) {
    if (raw[key] === undefined) continue;
    if (raw.modes?.includes('real') !== true)
      report([key], ' applies only to real runs; add `real` to `modes`');
    else if (raw.cluster.store !== undefined || raw.cluster.agents === 0)
      report([key], ' requires nodes; set `servers: 1` and `agents: 3` in cluster');
  }
  for (const { index } of readImageSources(raw.images ?? [], '').registries.slice(1))
    report(['images', index], ' is a second file of registries; merge the two');
}

/** Returns an item with its path passed through `rebase`. */
export function rebaseImageSource(item: RawImageSource, rebase: (path: string) => string): RawImageSource {
  if (typeof item === 'string') return rebase(item);
  if ('archive' in item) return { ...item, archive: rebase(item.archive) };
  return 'registries' in item ? { registries: rebase(item.registries) } : item;
}
