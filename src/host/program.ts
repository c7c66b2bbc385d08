import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Where the program's own files are. `npm run build` joins its modules into a few scripts (rolldown.config.js), which lie as deep below the package
 * as this file when it is compiled alone.
 */
export const packageFolder = join(import.meta.dirname, '../../..');

/** As package.json says it. */
export function packageVersion(): string {
  const read = JSON.parse(readFileSync(join(packageFolder, 'package.json'), 'utf8')) as {
    readonly version: string;
  };
  return read.version;
}

/** A script that is started as a process or a thread. */
export function scriptPath(name: 'drydock' | 'sim-worker' | 'bench-worker' | 'store-thread'): string {
  return join(import.meta.dirname, `${name}.js`);
}
