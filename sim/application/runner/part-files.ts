/**
 * Finds the files that a part would read if it could be rendered. No tool shows them, so this takes the part's own
 * paths, and every existing path that their settings mention. It may list too many, and never leaves the repository.
 */

import { existsSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';

import { belongsTo, readConfined, realPathOf, repositoryOf } from '../../../src/host/files/confined-file.ts';
import { isFile } from '../../../src/host/files/is-file.ts';
import { isDirectory } from '../../../src/host/files/manifest-directory.ts';
import { stringsAt } from '../../manifests/fields.ts';
import { releaseKeyOf, type Unsimulated } from '../../manifests/manifest.ts';
import type { ReaderReport } from '../../manifests/reader-report.ts';
import { hashOf } from '../../runner/cache-files.ts';
import { entriesBelow } from '../../runner/rendering/repository/checkout.ts';
import { toolFor } from '../../runner/rendering/repository/workspace.ts';

const pathFields = /^(?:path|chart|valueFiles|valuesFiles?|components|libs)$/;
const settingsFile = /^(?!.*\/templates\/).*(?:\.(?:ya?ml|jsonnet|libsonnet|gotmpl)|\/Kustomization)$/;

/** Returns the hash of each file, by its name. `values` are the files of `--values`, and `outputs` those to leave out. */
export function filesOfPart(
  part: Unsimulated,
  { defined }: ReaderReport,
  values: readonly string[],
  outputs: readonly string[],
): ReadonlyMap<string, string> {
  const root = repositoryOf(process.cwd()) ?? process.cwd();
  const pathsIn = (bases: readonly string[], names: readonly string[]): readonly string[] =>
    bases
      .flatMap((base) => names.map((name) => join(base, name)))
      .filter((one) => existsSync(one) && belongsTo(root, one));
  const deployer = defined.find(
    (one) =>
      one.location !== undefined &&
      releaseKeyOf({ ...one, namespace: one.namespace ?? 'default' }) === releaseKeyOf(part),
  );
  // A pattern or a template stands for the directory above it.
  const named = stringsAt(deployer?.object, pathFields).map((one) =>
    one.replace(/^\$\w+\/|[^/]*[*{[].*/g, ''),
  );
  const own = deployer === undefined && /^(?:File|Directory|Chart)$/.test(part.kind);
  const location = own && isDirectory(part.name) ? part.name : part.location.replace(/:\d+$/, '');
  const paths = new Set([
    ...pathsIn([root, ...pathsIn([root], named)], named).filter(
      (one) => relative(root, one) !== '' || toolFor(one) !== undefined,
    ),
    ...(own ? [location, ...values].map((one) => resolve(one)) : []),
  ]);
  const libraries = pathsIn([root], stringsAt(defined, /^libs$/));
  const files = new Map<string, string>();
  const visited = new Set<string>();
  // The loop also visits the paths that it adds.
  for (const path of paths) {
    // A link to a parent would repeat the same files under ever longer names.
    if (!belongsTo(root, path) || visited.has(realPathOf(path))) continue;
    visited.add(realPathOf(path));
    if (isDirectory(path)) for (const one of entriesBelow(path, () => false)) paths.add(one);
    if (!isFile(path) || outputs.includes(relative('.', path))) continue;
    const content = readOrEmpty(path);
    files.set(relative('.', path), hashOf(content));
    const words = settingsFile.test(path)
      ? content
          .toString()
          .replaceAll(/(?:^|\s)#.*|file:\/\//g, ' ')
          .match(/[\w./@-]+/g)
      : [];
    const names = [...new Set(words)].filter((one) => /\w|^\.\.\/?/.test(one) && one !== '...');
    for (const one of pathsIn([dirname(path), ...(path.endsWith('sonnet') ? libraries : [])], names))
      paths.add(resolve(one));
  }
  return files;
}

/** No tool gets a file that is too large to be read. */
function readOrEmpty(path: string): Buffer {
  try {
    return readConfined(path);
  } catch {
    return Buffer.alloc(0);
  }
}
