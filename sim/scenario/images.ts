/** The key `images` of a scenario: where a real run finds its images, and which of them run as stand-ins. */

import { either, objectSchema, type Schema } from '../cluster/input/schema.ts';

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
  // A pattern without a tag or a digest matches all of them.
  const version = /[:@][^/]*$/.test(pattern) ? '' : '([:@][^/]*)?';
  return `^${pattern.split('*').map(literal).join('.*')}${version}$`;
}

/** Reports whether a container with this image runs a stand-in. */
export function isStandIn({ standIns }: ImageSources, image: string): boolean {
  return (
    image !== 'host' && standIns.some(({ pattern }) => new RegExp(standInExpression(pattern)).test(image))
  );
}
