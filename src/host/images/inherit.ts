/** What a built image takes over from its base, by the rules of a Dockerfile with `FROM` and `COPY . /`. */

import { posix } from 'node:path';

import { listOf, mapOf, type JsonMap } from '../../api/formats/json.ts';
import { pathNames } from '../../base/paths.ts';
import { UserError } from '../../base/user-error.ts';
import { resolvePath } from '../../kubelet/runtime/images/file-tree.ts';
import type { MergedDirectory, MergedNode } from '../../kubelet/runtime/images/layer-index.ts';
import {
  defaultPath,
  diffIdsOf,
  parseConfig,
  parseJson,
  type ImageConfig,
} from '../../kubelet/runtime/images/manifest.ts';
import type { TarEntry } from '../../kubelet/runtime/images/tar-format.ts';

export type RunConfig = NonNullable<ImageConfig['config']>;

/** Returns the config of an image that adds the layer `diffId` and the settings `own` to a base, or to nothing. */
export function inheritConfig(
  base: Uint8Array | undefined,
  own: RunConfig,
  { architecture, diffId }: { readonly architecture: string; readonly diffId: string },
): { readonly architecture: unknown; readonly [key: string]: unknown } {
  // The image records no build time, and that of the base would be wrong.
  const { created: _, ...document } =
    base === undefined ? {} : mapOf(parseJson(base, 'the config of the base'));
  const known = base === undefined ? {} : parseConfig(base);
  const inherited: JsonMap = mapOf(document['config']);
  if (listOf(inherited['OnBuild']).length > 0)
    throw new UserError('the base has ONBUILD instructions, which drydock cannot run: choose another base');
  const history = listOf(document['history']);
  return {
    architecture,
    os: 'linux',
    ...document,
    config: {
      ...inherited,
      ...known,
      // A new entrypoint resets the arguments, which were meant for the old one.
      ...(own.Entrypoint !== undefined && { Cmd: undefined }),
      ...own,
      ...(own.WorkingDir !== undefined && {
        WorkingDir: posix.resolve(known.WorkingDir ?? '/', own.WorkingDir),
      }),
      Env: mergeVariables([...(known.Env ?? []), ...(own.Env ?? [])]),
    },
    rootfs: { type: 'layers', diff_ids: [...(base === undefined ? [] : diffIdsOf(base)), diffId] },
    ...(history.length > 0 && { history: [...history, { created_by: 'drydock image build' }] }),
  };
}

/** The last value of each name counts. Without a PATH, the runtime could not find programs by name. */
function mergeVariables(entries: readonly string[]): readonly string[] {
  const byName = new Map(entries.map((entry) => [entry.slice(0, entry.indexOf('=')), entry]));
  return [...(byName.has('PATH') ? [] : [`PATH=${defaultPath}`]), ...byName.values()];
}

/**
 * Places an entry of the new layer in the base's tree. A directory that the base has keeps its owner and mode, and a
 * link to one is followed. Otherwise `bin/app` would replace the link `/bin` of Debian, and hide all its programs.
 */
export function placeInBase(root: MergedDirectory, entry: TarEntry): TarEntry {
  const placeFile = (path: string): string => {
    const names = pathNames(path);
    return [...resolvePath<MergedNode>(root, names.slice(0, -1)).names, ...names.slice(-1)].join('/');
  };
  if (entry.type !== 'directory') {
    const linkTarget = entry.type === 'hardlink' ? { linkTarget: placeFile(entry.linkTarget ?? '') } : {};
    return { ...entry, path: placeFile(entry.path), ...linkTarget };
  }
  const { names, node } = resolvePath<MergedNode>(root, pathNames(entry.path));
  const attributes = (node?.type === 'directory' ? node.attributes : undefined) ?? entry.attributes;
  return { ...entry, path: names.join('/') || '.', attributes };
}
