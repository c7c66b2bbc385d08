import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { extname, join } from 'node:path';

import { UserError } from '../../base/user-error.ts';
import { usageError } from '../options.ts';
import { packageDirectory } from '../program.ts';

/** The files of each kind of policy in examples/policies: the template, then the libraries that it imports. */
const filesOf = {
  placement: ['placement.ts'],
  queue: ['queue.ts'],
  python: ['python_policy.py', 'drydock_policy.py'],
  'python-placement': ['python_placement.py', 'drydock_policy.py'],
  learned: ['learned_policy.py', 'drydock_policy.py', 'drydock_gym.py'],
} as const;

export type TemplateKind = keyof typeof filesOf;
export const templateKinds = Object.keys(filesOf);

/**
 * Copies a template into the working directory, and returns the names of the new files, the policy's first. A library
 * that is already there is left as it is, with a warning if it differs.
 *
 * @throws UserError
 */
export function writeTemplate(name: string, kind: TemplateKind, warn: (line: string) => void): string[] {
  if (!/^[a-z][a-z0-9-]*$/.test(name)) {
    throw usageError(
      `invalid policy name "${name}": use lowercase letters, digits and dashes, starting with a letter`,
    );
  }
  const [template, ...libraries] = filesOf[kind];
  const path = name + extname(template);
  if (existsSync(path))
    throw new UserError(`${path} already exists: choose another name, or move the file away`);
  const textOf = (file: string): string =>
    readFileSync(join(packageDirectory, 'examples/policies', file), 'utf8');
  for (const file of libraries.filter(
    (each) => existsSync(each) && readFileSync(each, 'utf8') !== textOf(each),
  ))
    warn(
      `${file} differs from that of this version, and may lack what ${path} needs: to replace it, delete both and run this command again`,
    );
  const copies = [
    [template, path],
    ...libraries.filter((file) => !existsSync(file)).map((file) => [file, file]),
  ] as const;
  for (const [from, to] of copies) {
    const text = textOf(from);
    try {
      writeFileSync(to, text.replace(/\bFILE(?=\.(ts|py))/g, name), { flag: 'wx' });
    } catch (error) {
      throw new UserError(`failed to write ${to}: ${(error as Error).message}`, { cause: error });
    }
  }
  return copies.map(([, to]) => to);
}
