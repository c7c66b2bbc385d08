/**
 * Finds the named functions that have changed since a commit and that no seed ran. A callback without a name is
 * left out, because a reason could not refer to it after the next edit.
 */

import { needsRealHost } from './real-host-code.ts';
import type { FileCoverage } from './report.ts';

export const reasonsPath = '.ci/unsearched-functions.tsv';

/** Without `names`, it covers the whole file, or the whole directory if `path` ends with a slash. */
export interface Reason {
  readonly path: string;
  readonly names: readonly string[] | undefined;
}

/** Each line has a path, the names of functions or `*`, and the reason, separated by tabs. */
export function parseReasons(text: string): readonly Reason[] {
  return text.split('\n').flatMap((line, index) => {
    if (line === '' || line.startsWith('#')) return [];
    const [path, names, reason, ...rest] = line.split('\t');
    if (!path || !names || !reason || rest.length > 0)
      throw new Error(
        `${reasonsPath}:${index + 1}: expected a path, functions and a reason, separated by tabs`,
      );
    return { path, names: names === '*' ? undefined : names.split(' ') };
  });
}

/** Returns, by path, the lines that a diff without context or prefixes adds, and those before its deletions. */
export function parseChangedLines(diff: string): ReadonlyMap<string, readonly number[]> {
  const changed = new Map<string, number[]>();
  let lines: number[] = [];
  for (const [, path, first, count = '1'] of diff.matchAll(/^\+\+\+ (\S+)$|^@@ \S+ \+(\d+)(?:,(\d+))?/gm)) {
    if (path !== undefined) changed.set(path, (lines = []));
    else for (let i = 0; i < Math.max(1, Number(count)); i++) lines.push(Number(first) + i);
  }
  return changed;
}

/** Returns `PATH:LINE: NAME` for each such function without a reason, but not for those inside it. */
export function findUnrun(
  files: readonly FileCoverage[],
  changed: ReadonlyMap<string, readonly number[]>,
  reasons: readonly Reason[],
): readonly string[] {
  return files
    .filter(({ path }) => changed.has(path) && !needsRealHost(path))
    .flatMap(({ path, source, sites }) => {
      const lineOf = (offset: number): number => source.slice(0, offset).split('\n').length;
      const own = reasons.filter((one) =>
        one.path.endsWith('/') ? path.startsWith(one.path) : one.path === path,
      );
      const unrun = sites.flatMap(({ hasRun, declaration }) => (hasRun ? [] : (declaration ?? [])));
      return unrun
        .filter((one) => !unrun.some(({ start, end }) => start < one.start && one.end <= end))
        .filter(({ name }) => !own.some(({ names }) => names?.includes(name) ?? true))
        .flatMap(({ name, start, end }) => {
          const [first, last] = [lineOf(start), lineOf(end)];
          return changed.get(path)!.some((line) => first <= line && line <= last)
            ? `${path}:${first}: ${name}`
            : [];
        });
    });
}
