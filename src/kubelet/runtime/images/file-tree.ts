import { displayName, InvalidLayerError } from './tar-format.ts';

/**
 * A node of an in-memory file tree, with only the fields that path resolution needs. Names are byte strings.
 */
export interface TreeNode<Node> {
  readonly type: string;
  /** Present in directories. */
  readonly children?: ReadonlyMap<string, Node>;
  readonly linkTarget?: string;
}

/** How many symbolic links one path may traverse, as in containerd. */
const symlinksMax = 255;
/** PATH_MAX of Linux, without the terminating NUL. */
export const pathBytesMax = 4095;

/**
 * Resolves the symbolic links in a path as if `root` were the root of the file system, so that no link leads
 * out of the tree. Names that do not exist are retained, and `node` is then undefined.
 */
export function resolvePath<Node extends TreeNode<Node>>(
  root: Node,
  path: readonly string[],
): { readonly names: readonly string[]; readonly node: Node | undefined } {
  let resolved: { readonly name: string; readonly node: Node | undefined }[] = [];
  const current = (): Node | undefined => (resolved.length === 0 ? root : resolved.at(-1)!.node);
  const remaining = path.toReversed();
  let symlinks = 0;
  for (let name = remaining.pop(); name !== undefined; name = remaining.pop()) {
    if (name === '..') resolved.pop();
    if (name === '..' || name === '.' || name === '') continue;
    const node = current()?.children?.get(name);
    if (node?.type !== 'symlink') {
      resolved.push({ name, node });
      continue;
    }
    if (++symlinks > symlinksMax) {
      throw new InvalidLayerError(`too many levels of symbolic links in ${displayName(path.join('/'))}`);
    }
    const { linkTarget = '' } = node;
    if (linkTarget.startsWith('/')) resolved = [];
    remaining.push(...linkTarget.split('/').toReversed());
  }
  return { names: resolved.map(({ name }) => name), node: current() };
}
