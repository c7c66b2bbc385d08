import { readdirSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';

import { compareStrings } from '../../src/base/order.ts';
import { readInput } from '../../src/host/files/input-file.ts';
import type { ReadFile } from '../cluster/manifests/read-files.ts';

/** The number of entries that a manifest directory and its subdirectories may have. */
const entriesMax = 10_000;

/** Returns a function that reads the manifests of a scenario in `directory`. */
export function fileReader(directory: string): ReadFile {
  return (name) => {
    const path = resolve(directory, name);
    if (isDirectory(path)) return manifestsBelow(path);
    const text = readInput(path);
    // Windows PowerShell redirects output as UTF-16, whose byte order mark is two invalid UTF-8 bytes.
    if (text?.startsWith('\uFFFD\uFFFD') === true) return readFileSync(path, 'utf16le');
    if (text !== undefined) return text;
    throw new Error(
      `cannot read ${name}: it does not exist; manifest paths are relative to the scenario's directory`,
    );
  };
}

function isDirectory(path: string): boolean {
  try {
    return statSync(path).isDirectory();
  } catch {
    // Reading the path as a file reports the cause.
    return false;
  }
}

/** Lists the manifests below a directory. Hidden entries, such as `.git` and `.github`, are not manifests. */
function manifestsBelow(root: string): readonly string[] {
  const visited = new Set<string>();
  let entries = 0;
  const list = (prefix: string): readonly string[] => {
    // A symbolic link may lead to a directory that was already listed.
    const path = realpathSync(join(root, prefix));
    if (visited.has(path)) return [];
    visited.add(path);
    const names = readdirSync(path).filter((name) => !name.startsWith('.'));
    entries += names.length;
    if (entries > entriesMax) {
      throw new Error(
        `cannot read ${root}: it has more than ${entriesMax} entries; name the directory of the manifests`,
      );
    }
    return names.toSorted(compareStrings).flatMap((name) => {
      if (isDirectory(join(path, name))) return list(`${prefix}${name}/`);
      return /\.(ya?ml|json)$/i.test(name) ? `${prefix}${name}` : [];
    });
  };
  return list('');
}
