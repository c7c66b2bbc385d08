/** The directory of executables that controller-runtime's envtest finds through KUBEBUILDER_ASSETS. */

import { createHash } from 'node:crypto';
import {
  closeSync,
  constants,
  lstatSync,
  mkdirSync,
  openSync,
  readSync,
  renameSync,
  writeFileSync,
} from 'node:fs';
import { delimiter, isAbsolute, join, resolve } from 'node:path';

import { UserError } from '../../src/base/user-error.ts';
import { cacheDirectory } from '../../src/host/files/cache-directory.ts';
import { isExecutable } from '../../src/host/files/is-file.ts';
import { scriptPath } from '../../src/host/program.ts';
import { quote } from '../../src/base/shell.ts';
import { nodeCommand } from '../../src/platform/os/process/signals.ts';

const header = '#!/bin/sh\n# Written by `drydock envtest`.\n';

export interface AssetOptions {
  /** Defaults to a directory in the user's cache whose name depends on the content. */
  readonly directory: string | undefined;
  /** The number of fake nodes. If undefined, there are no controllers and no scheduler either. */
  readonly nodes: number | undefined;
}

/**
 * Writes `etcd`, `kube-apiserver` and `kubectl`, and returns their directory's absolute path. They are scripts with
 * the absolute path of Node.js, because an IDE or `make` may run the tests with another PATH.
 *
 * @throws UserError if that fails, or would replace a file that it did not write
 */
export function writeAssets({ directory: chosen, nodes }: AssetOptions): string {
  const drydock = (...args: readonly string[]): string =>
    `exec ${[...nodeCommand, scriptPath('drydock'), ...args].map(quote).join(' ')} "$@"`;
  const kubectl = findKubectl();
  const scripts = {
    etcd: drydock('etcd'),
    'kube-apiserver':
      nodes === undefined ? drydock('apiserver') : drydock('envtest', `--nodes=${nodes}`, 'apiserver'),
    kubectl:
      kubectl === undefined
        ? "echo 'kubectl was not on the PATH: install it and run `drydock envtest` again' >&2\nexit 127"
        : `exec ${quote(kubectl)} "$@"`,
  };
  const hash = createHash('sha256').update(JSON.stringify(scripts)).digest('hex').slice(0, 12);
  const directory = resolve(chosen ?? join(cacheDirectory(), 'drydock', 'envtest', hash));
  try {
    mkdirSync(directory, { recursive: true });
    const foreign = Object.keys(scripts)
      .map((name) => join(directory, name))
      .find((path) => lstatSync(path, { throwIfNoEntry: false }) !== undefined && !isOwnScript(path));
    if (foreign !== undefined) throw new Error(`${foreign} exists, and drydock did not write it`);
    for (const [name, script] of Object.entries(scripts)) {
      // Another test may be starting the script right now.
      const temporary = join(directory, `.${name}.${process.pid}`);
      writeFileSync(temporary, `${header}${script}\n`, { mode: 0o755 });
      renameSync(temporary, join(directory, name));
    }
  } catch (error) {
    const message = `failed to write the executables: ${(error as Error).message}; choose another --dir`;
    throw new UserError(message, { cause: error });
  }
  return directory;
}

/** Returns the first kubectl on the PATH, apart from the scripts of earlier calls. */
function findKubectl(): string | undefined {
  return (process.env['PATH'] ?? '')
    .split(delimiter)
    .filter(isAbsolute)
    .map((directory) => join(directory, 'kubectl'))
    .find((path) => isExecutable(path) && !isOwnScript(path));
}

function isOwnScript(path: string): boolean {
  let descriptor: number | undefined;
  try {
    descriptor = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
    const start = Buffer.alloc(header.length);
    readSync(descriptor, start);
    return start.toString() === header;
  } catch {
    return false;
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}
