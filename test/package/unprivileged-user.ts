import { execFile, execFileSync, spawnSync } from 'node:child_process';
import { promisify } from 'node:util';

import { isRoot } from '../requirements.ts';
import { npmEnvironment } from './install.ts';

const nobody = { uid: 65_534, gid: 65_534 };

/**
 * Runs programs without root: as `nobody` with `home` as its home directory if the tests run as root, and
 * otherwise as the current user. Root is kept only if `nobody` cannot run npm, as with an nvm below /root.
 */
export function unprivilegedUser(home: string) {
  const switchesUser =
    isRoot &&
    spawnSync('npm', ['--version'], { ...nobody, cwd: '/', env: { PATH: process.env['PATH'], HOME: home } })
      .status === 0;
  // `npm test` exports its own settings, which would change what npm does in the child.
  const env = Object.fromEntries(Object.entries(npmEnvironment).filter(([name]) => !name.startsWith('npm_')));
  if (switchesUser) env['HOME'] = home;
  for (const setting of ['registry', 'cafile']) {
    const value = execFileSync('npm', ['config', 'get', setting], { encoding: 'utf8' }).trim();
    if (value !== 'null') env[`npm_config_${setting}`] = value;
  }
  return {
    /** Makes the user the owner of everything below `home`. */
    ownHome(): void {
      if (switchesUser) execFileSync('chown', ['-R', `${nobody.uid}:${nobody.gid}`, home]);
    },
    /** Resolves with the standard output. Rejects with `code`, `stdout` and `stderr` if the program fails. */
    async run(cwd: string, program: string, ...args: string[]): Promise<string> {
      return (await promisify(execFile)(program, args, { cwd, env, ...(switchesUser && nobody) })).stdout;
    },
  };
}
