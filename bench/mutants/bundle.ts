import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { pathToFileURL } from 'node:url';

import { build, type BuildOptions, type Plugin } from 'rolldown';

import { packageDirectory } from '../../src/host/program.ts';
import { applyEdits, type Mutant } from './mutant.ts';

interface BundleConfig {
  mutantBundle(directory: string, plugins: readonly Plugin[]): BuildOptions;
}

/**
 * Bundles the simulator with a mutant, or unchanged, and returns the path of the script for trial.ts.
 * `directory` gets the layout of the package, so that a sweep in it starts the worker with the same mutant.
 */
export async function bundleSimulator(directory: string, mutant?: Mutant): Promise<string> {
  const config = (await import(
    pathToFileURL(join(packageDirectory, 'rolldown.config.js')).href
  )) as BundleConfig;
  const scripts = join(directory, 'dist/program/cli');
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, 'package.json'), '{ "type": "module" }\n');
  symlinkSync(join(packageDirectory, 'scenarios'), join(directory, 'scenarios'));
  await build(config.mutantBundle(scripts, mutant === undefined ? [] : [mutate(mutant)]));
  return join(scripts, 'trial.js');
}

/** Returns the bundler plugin that applies the edits of a mutant. */
export function mutate(mutant: Mutant): Plugin {
  const pending = new Set(mutant.edits.map(({ file }) => file));
  return {
    name: 'mutate',
    transform: {
      // The filter runs in native code, so that other modules cost no call into JavaScript.
      filter: { id: [...pending].map((file) => join(packageDirectory, file)) },
      handler(code, id) {
        const file = relative(packageDirectory, id);
        pending.delete(file);
        return applyEdits(mutant, file, code);
      },
    },
    buildEnd(error) {
      if (error === undefined && pending.size > 0) {
        this.error(
          `mutant ${mutant.name} edits ${[...pending].join(', ')}, which the simulator does not use`,
        );
      }
    },
  };
}
