/**
 * The index of an unpacked layer, stored next to its directory as `ID.json`. It lists the layer's paths, so
 * that the merged view of an image can be computed without mounting it or walking its directories.
 */

import { must } from '../../../base/assert.ts';
import { decodeUtf8, encodeUtf8 } from '../../../base/bytes.ts';
import type { Disk } from '../../../platform/disk.ts';
import { readFileIfExists, writeFileAtomically } from '../files.ts';
import { RuntimeError } from '../runtime.ts';
import type { FileAttributes, TarEntry } from './tar-format.ts';

/** A file of the merged view of some layers. */
export type MergedNode =
  | MergedDirectory
  | { readonly type: 'symlink'; readonly linkTarget: string }
  | { readonly type: 'other' };

export interface MergedDirectory {
  readonly type: 'directory';
  /** Undefined for the root. */
  readonly attributes: FileAttributes | undefined;
  readonly children: Map<string, MergedNode>;
}

/** One entry of the index. Paths are byte strings, and a directory precedes its content. */
type IndexRow =
  | readonly [path: string, type: 'directory', attributes: FileAttributes]
  | readonly [path: string, type: 'symlink', linkTarget: string]
  | readonly [path: string, type: 'whiteout' | 'other'];

const otherFile: MergedNode = { type: 'other' };

export function indexPathOf(layer: string): string {
  return `${layer}.json`;
}

/** Reports whether the entry is an overlayfs whiteout: a character device with the number 0/0. */
export function isWhiteout({ type, device }: TarEntry): boolean {
  return type === 'character-device' && device?.major === 0 && device.minor === 0;
}

/** Durably writes the index of the directory `layer`, which was unpacked from `entries`. */
export async function writeLayerIndex(
  disk: Disk,
  layer: string,
  entries: readonly TarEntry[],
): Promise<void> {
  const symlinks = new Map<string, string>();
  const rows = entries.map((entry): IndexRow => {
    const { type, path, attributes, linkTarget = '' } = entry;
    if (type === 'directory') return [path, type, attributes];
    const target =
      type === 'symlink' ? linkTarget : type === 'hardlink' ? symlinks.get(linkTarget) : undefined;
    if (target === undefined) return [path, isWhiteout(entry) ? 'whiteout' : 'other'];
    symlinks.set(path, target);
    return [path, 'symlink', target];
  });
  const path = indexPathOf(layer);
  const slash = path.lastIndexOf('/');
  await writeFileAtomically(
    disk,
    path.slice(0, slash),
    path.slice(slash + 1),
    encodeUtf8(JSON.stringify(rows)),
  );
}

/**
 * Returns the file tree that overlayfs shows for the directories `layers`, which start with the top layer.
 */
export async function readMergedTree(disk: Disk, layers: readonly string[]): Promise<MergedDirectory> {
  const root: MergedDirectory = { type: 'directory', attributes: undefined, children: new Map() };
  for (const layer of layers.toReversed()) {
    const bytes = await readFileIfExists(disk, indexPathOf(layer));
    if (bytes === undefined) {
      const remedy = 'remove the image, then pull or import it again';
      throw new RuntimeError('ImagePull', `the layer index ${indexPathOf(layer)} is missing: ${remedy}`);
    }
    applyRows(root, JSON.parse(decodeUtf8(bytes)) as readonly IndexRow[]);
  }
  return root;
}

function applyRows(root: MergedDirectory, rows: readonly IndexRow[]): void {
  const directories = new Map([['', root]]);
  for (const [path, type, detail] of rows) {
    const slash = path.lastIndexOf('/');
    const name = path.slice(slash + 1);
    const { children } = must(directories.get(path.slice(0, Math.max(0, slash))));
    if (type === 'directory') {
      const lower = children.get(name);
      const merged = lower?.type === 'directory' ? lower.children : new Map<string, MergedNode>();
      const directory = { type, attributes: detail, children: merged };
      children.set(name, directory);
      directories.set(path, directory);
    } else if (type === 'symlink') children.set(name, { type, linkTarget: detail });
    else if (type === 'other') children.set(name, otherFile);
    else children.delete(name);
  }
}
