/** Lexical operations on POSIX paths, for the code that may not use node:path. They do not consider links. */

/** Splits a path into names and removes `.` and `..`. `..` at the root stays at the root, as in Go's `path.Clean`. */
export function pathNames(path: string): string[] {
  const names: string[] = [];
  for (const name of path.split('/')) {
    if (name === '..') names.pop();
    else if (name !== '' && name !== '.') names.push(name);
  }
  return names;
}

/** Returns an absolute path without `.`, `..` and empty names, so it stays below the root that it is joined to. */
export function cleanPath(path: string): string {
  return `/${pathNames(path).join('/')}`;
}
