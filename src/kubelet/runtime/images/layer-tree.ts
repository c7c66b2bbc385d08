import { pathNames } from '../../../base/paths.ts';
import { pathBytesMax, resolvePath } from './file-tree.ts';
import { isWhiteout } from './layer-index.ts';
import type { MergedDirectory, MergedNode } from './layer-index.ts';
import { displayName, InvalidLayerError } from './tar-format.ts';
import type { FileAttributes, TarEntry } from './tar-format.ts';

type LayerNode = LayerDirectory | LayerFile;

interface LayerDirectory {
  readonly type: 'directory';
  /** Undefined if the archive has entries below the directory, but none for the directory itself. */
  attributes: FileAttributes | undefined;
  readonly children: Map<string, LayerNode>;
  /** The names that this layer deletes from the layers below. */
  readonly deleted: Set<string>;
  /** Whether this layer deletes everything that the layers below have in the directory. */
  isOpaque: boolean;
}

/** Any entry other than a directory. Hard links share one object. */
interface LayerFile extends Omit<TarEntry, 'type' | 'attributes'> {
  readonly type: Exclude<TarEntry['type'], 'directory' | 'hardlink'>;
  attributes: FileAttributes;
}

const whiteoutPrefix = '.wh.';
const opaqueMarker = '.wh..wh..opq';
const setgidBit = 0o2000;
/** Limits on what one layer may hold in memory: its paths, and the sum of their lengths. */
const pathsMax = 2_000_000;
const pathsBytesMax = 256 * 1024 * 1024;

const defaultAttributes: FileAttributes = { mode: 0o755, uid: 0, gid: 0, mtime: '0', xattrs: [] };

/**
 * Applies the entries of a layer's archive in memory (OCI image spec, layer.md), and lists the directory that
 * overlayfs needs for the layer.
 *
 * Invariants of that list
 *   L1  Every path is relative, has no `..`, occurs once, and follows the entry of its parent directory.
 *       No path therefore traverses a symbolic link, and extracting the list cannot write outside the layer.
 *   L2  Deletions are 0/0 character devices only. An opaque directory becomes one such whiteout per hidden
 *       file. The extended attribute for opaque directories is not used, because its name depends on the
 *       options of the mount, and not every user or file system can set it.
 */
export class LayerTree {
  readonly #root = newDirectory();
  readonly #keepsDevices: boolean;
  #paths = 0;
  #pathsBytes = 0;

  /** Only root can create device nodes, so other users omit them. */
  constructor({ keepsDevices }: { readonly keepsDevices: boolean }) {
    this.#keepsDevices = keepsDevices;
  }

  /** Applies the next entry of the archive. Throws an InvalidLayerError. */
  add(entry: TarEntry): void {
    const { type, path, linkTarget = '' } = entry;
    if (path.length > pathBytesMax || linkTarget.length > pathBytesMax) throw pathTooLong(path);
    const names = pathNames(path);
    const name = names.pop();
    // The root directory always has the default attributes, as in containerd.
    if (name === undefined) return;
    const parentNames = resolvePath<LayerNode>(this.#root, names).names;
    const pathBytes = parentNames.reduce((sum, each) => sum + each.length + 1, name.length);
    if (pathBytes > pathBytesMax) throw pathTooLong(path);
    const parent = this.#makeParents(parentNames, path);
    this.#countPath(pathBytes);
    const attributes = withoutOverlayXattrs(entry.attributes);
    if (name === opaqueMarker) {
      parent.isOpaque = true;
    } else if (name.startsWith(whiteoutPrefix)) {
      const target = name.slice(whiteoutPrefix.length);
      if (['', '.', '..'].includes(target))
        throw new InvalidLayerError(`invalid whiteout ${displayName(path)}`);
      parent.deleted.add(target);
    } else if (isWhiteout(entry) || (entry.device !== undefined && !this.#keepsDevices)) {
      parent.children.delete(name);
      parent.deleted.add(name);
    } else if (type === 'directory') {
      const existing = parent.children.get(name);
      const directory = existing?.type === 'directory' ? existing : newDirectory();
      directory.attributes = mergeAttributes(directory.attributes, attributes);
      parent.children.set(name, directory);
    } else if (type === 'hardlink') {
      this.#addHardLink(parent, name, { ...entry, attributes });
    } else {
      parent.children.set(name, { ...entry, type, attributes });
    }
  }

  /** Whether `list` needs the lower layers: the layer deletes something, or omits a parent directory. */
  dependsOnLowerLayers(): boolean {
    const depends = (directory: LayerDirectory): boolean =>
      directory.isOpaque ||
      directory.deleted.size > 0 ||
      [...directory.children.values()].some(
        (child) => child.type === 'directory' && (child.attributes === undefined || depends(child)),
      );
    return depends(this.#root);
  }

  /** Lists the layer's directory. `lowerRoot` is the merged view of the layers below. */
  list(lowerRoot: MergedDirectory): readonly TarEntry[] {
    const entries: TarEntry[] = [];
    const firstPaths = new Map<LayerFile, string>();
    const visit = (directory: LayerDirectory, prefix: string, at: Visit): void => {
      const lower = at.lower?.type === 'directory' ? at.lower.children : new Map<string, MergedNode>();
      const isOpaque = at.hidesLower || directory.isOpaque;
      // A whiteout affects only lower layers, so it never removes a file of this layer.
      for (const name of isOpaque ? lower.keys() : directory.deleted) {
        if (lower.has(name) && !directory.children.has(name)) entries.push(whiteoutAt(prefix + name));
      }
      for (const [name, node] of directory.children) {
        const path = prefix + name;
        if (node.type === 'directory') {
          const attributes = node.attributes ?? inheritAttributes(lowerRoot, path, at.attributes);
          entries.push({ type: 'directory', path, attributes });
          const hidesLower = isOpaque || directory.deleted.has(name);
          visit(node, `${path}/`, { lower: lower.get(name), hidesLower, attributes });
          continue;
        }
        const linkTarget = firstPaths.get(node);
        if (linkTarget === undefined) firstPaths.set(node, path);
        const { attributes } = node;
        entries.push(
          linkTarget === undefined ? { ...node, path } : { type: 'hardlink', path, attributes, linkTarget },
        );
      }
    };
    visit(this.#root, '', { lower: lowerRoot, hidesLower: false, attributes: defaultAttributes });
    return entries;
  }

  #addHardLink(parent: LayerDirectory, name: string, { path, linkTarget = '', attributes }: TarEntry): void {
    const names = pathNames(linkTarget);
    const targetName = names.pop() ?? '';
    const { node } = resolvePath<LayerNode>(this.#root, names);
    const directory = node?.type === 'directory' ? node : undefined;
    const target = directory?.children.get(targetName);
    if (target === undefined && !this.#keepsDevices && directory?.deleted.has(targetName) === true) {
      // A link to an omitted device is omitted too.
      parent.deleted.add(name);
      return;
    }
    if (target === undefined || target.type === 'directory') {
      const link = `hard link ${displayName(path)} points to ${displayName(linkTarget)}`;
      throw new InvalidLayerError(`${link}, which is not a file of the same layer`);
    }
    // containerd applies the attributes of each link to the shared inode.
    target.attributes = mergeAttributes(target.attributes, attributes);
    parent.children.set(name, target);
  }

  #makeParents(names: readonly string[], entryPath: string): LayerDirectory {
    let directory = this.#root;
    let pathBytes = 0;
    for (const name of names) {
      pathBytes += name.length + 1;
      let child = directory.children.get(name);
      if (child === undefined) {
        this.#countPath(pathBytes);
        child = newDirectory();
        directory.children.set(name, child);
      }
      if (child.type !== 'directory') {
        throw new InvalidLayerError(`a parent of ${displayName(entryPath)} is not a directory`);
      }
      directory = child;
    }
    return directory;
  }

  #countPath(pathBytes: number): void {
    this.#pathsBytes += pathBytes;
    if (++this.#paths <= pathsMax && this.#pathsBytes <= pathsBytesMax) return;
    throw new InvalidLayerError(
      `the layer has more than ${pathsMax} files or ${pathsBytesMax} bytes of paths`,
    );
  }
}

/** The state that `list` passes down when it enters a directory. */
interface Visit {
  /** The node that the lower layers have at the same path. */
  readonly lower: MergedNode | undefined;
  /** Whether the directory or one of its ancestors was deleted or made opaque by this layer. */
  readonly hidesLower: boolean;
  readonly attributes: FileAttributes;
}

function newDirectory(): LayerDirectory {
  return {
    type: 'directory',
    attributes: undefined,
    children: new Map(),
    deleted: new Set(),
    isOpaque: false,
  };
}

function whiteoutAt(path: string): TarEntry {
  const attributes = { ...defaultAttributes, mode: 0 };
  return { type: 'character-device', path, attributes, device: { major: 0, minor: 0 } };
}

/**
 * Returns the attributes of a directory that the archive does not list. overlayfs shows those of the topmost
 * layer, so they are copied from below. A new directory has mode 755, and the group of a setgid parent.
 */
function inheritAttributes(lowerRoot: MergedDirectory, path: string, parent: FileAttributes): FileAttributes {
  const { node } = resolvePath<MergedNode>(lowerRoot, path.split('/'));
  if (node?.type === 'directory' && node.attributes !== undefined) return node.attributes;
  return (parent.mode & setgidBit) === 0 ? defaultAttributes : { ...defaultAttributes, gid: parent.gid };
}

/**
 * A second entry for the same inode replaces its owner, mode and time, and adds to its extended attributes.
 */
function mergeAttributes(first: FileAttributes | undefined, second: FileAttributes): FileAttributes {
  if (first === undefined || first.xattrs.length === 0) return second;
  return { ...second, xattrs: [...new Map([...first.xattrs, ...second.xattrs])] };
}

/**
 * Drops the extended attributes with which an image could control overlayfs. containerd also drops all of
 * `trusted.`.
 */
function withoutOverlayXattrs(attributes: FileAttributes): FileAttributes {
  const xattrs = attributes.xattrs.filter(([name]) => !/^(trusted|user\.overlay)\./.test(name));
  return xattrs.length === attributes.xattrs.length ? attributes : { ...attributes, xattrs };
}

function pathTooLong(path: string): InvalidLayerError {
  return new InvalidLayerError(
    `the path or link target of ${displayName(path)} exceeds ${pathBytesMax} bytes`,
  );
}
