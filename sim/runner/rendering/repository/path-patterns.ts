/** Patterns in which only `**` matches slashes: Argo CD's values files, and Flux's `.sourceignore`. */

import { existsSync } from 'node:fs';
import { join, relative } from 'node:path';

import { decodeText } from '../../../../src/base/decode-text.ts';
import { matchesGlob } from './checkout.ts';
import type { Workspace } from './workspace.ts';

export function matchesPath(path: string, pattern: string): boolean {
  const names = path.split('/');
  // The numbers of names that the parts of the pattern so far can match, in ascending order.
  let counts = [0];
  for (const glob of pattern.split('/')) {
    const matches = (name: string) => (/[*?[{\\]/.test(glob) ? matchesGlob(name, glob) : name === glob);
    counts =
      glob === '**'
        ? [...names.keys(), names.length].slice(counts[0] ?? Infinity)
        : counts.filter((i) => i < names.length && matches(names[i]!)).map((i) => i + 1);
  }
  return counts.includes(names.length);
}

/** Reports whether Flux leaves a file out of its source. `ignore` is that field of the source. */
export function isIgnored(workspace: Workspace, ignore: string, file: string): boolean {
  const root = workspace.checkout.boundary!;
  const names = relative(root, file).split('/');
  const rulesIn = (text: string, depth: number) =>
    text.split('\n').map((line) => ({ line: line.trimEnd(), path: names.slice(depth).join('/') }));
  const rules = names.flatMap((_, depth) => {
    const list = join(root, ...names.slice(0, depth), '.sourceignore');
    return existsSync(list)
      ? rulesIn(decodeText(workspace.shown(list), workspace.read('/', list)), depth)
      : [];
  });
  const last = [...rules, ...rulesIn(ignore, 0)].findLast(({ line, path }) => {
    const pattern = join(
      /\/./.test(line) ? '.' : '**',
      line.replace(/^!/, ''),
      line.endsWith('/') ? '*/**' : '**',
    );
    return /^[^#]/.test(line) && matchesPath(path, pattern);
  });
  return last !== undefined && !last.line.startsWith('!');
}
