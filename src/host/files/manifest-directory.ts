import { readdirSync, realpathSync, statSync } from 'node:fs';
import { join } from 'node:path';

import { compareStrings } from '../../base/order.ts';
import { UserError } from '../../base/user-error.ts';

/** The number of entries that a manifest directory and its subdirectories may have. */
const entriesMax = 10_000;

function entriesOf(directory: string): readonly string[] {
  try {
    return readdirSync(directory);
  } catch (error) {
    throw new UserError(
      `cannot read ${directory}: ${(error as Error).message}; specify a readable directory`,
      {
        cause: error,
      },
    );
  }
}

export function isDirectory(path: string): boolean {
  try {
    return statSync(path).isDirectory();
  } catch {
    // Reading the path as a file reports the cause.
    return false;
  }
}

/** Lists the manifests below a directory. Hidden entries, such as `.git` and `.github`, are not manifests. */
export function manifestsBelow(
  root: string,
  onDirectory?: (path: string, prefix: string) => void,
): readonly string[] {
  const visited = new Set<string>();
  let entries = 0;
  const list = (prefix: string): readonly string[] => {
    // A symbolic link may lead to a directory that was already listed.
    const path = realpathSync.native(join(root, prefix));
    if (visited.has(path)) return [];
    visited.add(path);
    onDirectory?.(path, prefix);
    const names = entriesOf(path).filter((name) => !name.startsWith('.'));
    entries += names.length;
    if (entries > entriesMax) {
      throw new UserError(
        `cannot read ${root}: it has more than ${entriesMax} entries; name the directory of the manifests`,
      );
    }
    return names.toSorted(compareStrings).flatMap((name) => {
      if (isDirectory(join(path, name))) return list(`${prefix}${name}/`);
      return /\.(ya?ml|json)(\.gz)?$/i.test(name) ? `${prefix}${name}` : [];
    });
  };
  return list('');
}
