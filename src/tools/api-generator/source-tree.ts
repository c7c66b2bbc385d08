import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

import { decodeText } from '../../base/decode-text.ts';
import { UserError } from '../../base/user-error.ts';

/** A checkout of kubernetes/kubernetes. Paths are relative to its root, and every error names the file. */
export class SourceTree {
  readonly #root: string;

  constructor(root: string) {
    this.#root = root;
  }

  read<T>(path: string, parse: (text: string) => T): T {
    return this.#access(path, (file) => parse(decodeText(file, readFileSync(file)).replaceAll('\r\n', '\n')));
  }

  list(path: string): readonly string[] {
    return this.#access(path, (directory) => readdirSync(directory).toSorted());
  }

  /** Returns the version of the newest changelog, such as `1.36`, because the API documents have no version. */
  version(): string {
    return this.#access('CHANGELOG', (directory) => {
      const minors = readdirSync(directory).flatMap(
        (name) => /^CHANGELOG-1\.(\d+)\.md$/.exec(name)?.[1] ?? [],
      );
      if (minors.length === 0) throw new Error('it has no changelog');
      return `1.${Math.max(...minors.map(Number))}`;
    });
  }

  #access<T>(path: string, action: (fullPath: string) => T): T {
    const fullPath = join(this.#root, path);
    try {
      return action(fullPath);
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      const cause =
        code === 'ENOENT' ? 'not found; pass the root of a kubernetes/kubernetes checkout' : message;
      throw new UserError(`failed to read ${fullPath}: ${cause}`);
    }
  }
}

/** Returns the base name of a group version's documents below api/, such as `apis__apps__v1`. */
export function documentName(groupVersion: string): string {
  return groupVersion === 'v1' ? 'api__v1' : `apis__${groupVersion.replace('/', '__')}`;
}
