/** What the identity settings of a server and of an agent have in common. */

import { existsSync } from 'node:fs';
import { dirname } from 'node:path';

import { dnsSubdomainProblems } from '../../api/validation/names.ts';
import { UserError } from '../../base/user-error.ts';
import { parseServerUrl } from '../../cluster/join/discovery.ts';
import {
  holds,
  sharedDataDirectory,
  standardDataDirectory,
  type HostRole,
} from '../../host/data-directory.ts';
import { readUserText } from '../../host/files/input-file.ts';
import { usageError } from '../../host/options.ts';
import { validateToken } from '../../host/pki/shared-secret.ts';
import { systemCode } from '../../platform/os/system-errors.ts';
import { optional, type LoadContext } from './setting.ts';
import { path, type ValueType } from './value-types.ts';

export const serverUrl: ValueType<string> = {
  placeholder: 'url',
  expected: 'a URL such as https://10.0.0.1:6443',
  parse(value) {
    try {
      return /[\s@]/.test(parseServerUrl('', value).host) ? undefined : value;
    } catch (error) {
      if (error instanceof UserError) return undefined;
      throw error;
    }
  },
};

export const tokenFile = optional(path('file'), 'file that contains the value of --token', {
  isFirstStartOnly: true,
  excludes: ['token'],
});

interface Identity {
  readonly dataDir?: string;
  readonly name?: string;
  readonly token?: string;
  readonly tokenFile?: string;
}

/**
 * Returns the role's data directory and the token. A host that is already set up needs no token, so it starts even if
 * the token has since been removed or is invalid.
 *
 * @throws UserError
 */
export function loadIdentity(
  role: HostRole,
  values: Identity,
  { sourceOf }: LoadContext,
): { readonly dataDir: string; readonly token?: string } {
  const { dataDir: given = standardDataDirectory(role), name, tokenFile: file } = values;
  const dataDir = sourceOf('data-dir') === 'file' ? sharedDataDirectory(role, given) : given;
  const isSetUp = holds(role, dataDir);
  if (!isSetUp && name !== undefined && dnsSubdomainProblems(name).length > 0) {
    throw usageError(
      `invalid --name ${JSON.stringify(name)}: expected lowercase letters, digits, "-" and ".", with a letter or digit at each end`,
    );
  }
  try {
    const token = file === undefined ? values.token : readTokenFile(file);
    if (token === undefined) return { dataDir };
    if (!isSetUp) validateToken(token, file === undefined ? '--token' : `--token-file ${file}`);
    return { dataDir, token };
  } catch (error) {
    // The first server creates its own token files, which the file may name for this host's agent.
    const isOwnFile =
      role === 'server' && file !== undefined && dirname(file) === dataDir && !existsSync(file);
    if ((isSetUp || isOwnFile) && error instanceof UserError) return { dataDir };
    throw error;
  }
}

export function readTokenFile(file: string): string {
  return readUserText(file, (error) => {
    // An operator may have written the token in place of its path.
    const name = /[a-z0-9]{6}\.[a-z0-9]{16}/.test(file) ? '' : ` ${file}`;
    const code = systemCode(error);
    return usageError(
      `failed to read --token-file${name}: ${code === 'ENOENT' ? 'it does not exist' : code}; specify a file that contains the token`,
    );
  }).trim();
}
