import { statSync } from 'node:fs';
import { createRequire } from 'node:module';
import { resolve } from 'node:path';

import { UserError } from '../../src/base/user-error.ts';
import { readModuleGraph } from '../../src/host/policies/read-bundle.ts';
import { linkExtension, type CreateExtension } from '../scenario/extensions/extensions.ts';
import { installNodeTraps } from './node-traps.ts';

/** Reads an extension file and the files that it imports. @throws UserError */
export function readExtensionGraph(path: string, directory: string): ReturnType<typeof readModuleGraph> {
  const file = resolve(directory, path);
  if (!/\.m?[jt]s$/.test(file)) throw new UserError('expected an ES module: a .ts, .mts, .js or .mjs file');
  try {
    if (statSync(file, { throwIfNoEntry: false })?.isDirectory()) throw new Error(`${file} is a directory`);
    return readModuleGraph(file);
  } catch (error) {
    throw new UserError((error as Error).message, { cause: error });
  }
}

/** Loads an extension file, whose path is relative to `directory`. @throws UserError */
export function readExtension(path: string, directory: string): CreateExtension {
  const graph = readExtensionGraph(path, directory);
  const load = createRequire(graph.path);
  installNodeTraps();
  return linkExtension(graph, (specifier): unknown => {
    if (/^[./]/.test(specifier)) return undefined;
    try {
      return load(specifier);
    } catch (error) {
      throw new Error(`cannot import ${specifier}: ${(error as Error).message.split('\n')[0]}`, {
        cause: error,
      });
    }
  });
}
