/** The environment of a systemd unit, which inherits no variable from the process that installs it. */

import { readTextIfExists } from './files/config-file.ts';

export type Variables = Readonly<Record<string, string | undefined>>;

/** The variables of a group are replaced together, so that a new access key never gets an old session token. */
const proxyGroup = /^(https?|no|all)_proxy$/i;
const s3Groups = [/^AWS_(ACCESS_KEY_ID|SECRET_ACCESS_KEY|SESSION_TOKEN)$/, /^AWS_REGION$/];

const assignment = /^[ \t]*(\w+)[ \t]*=[ \t]*(?:'([^']*)'|"((?:[^"\\]|\\[^])*)"|((?:[^\\\r\n]|\\[^])*))/gm;

/** Reads a file for `EnvironmentFile=` (systemd.exec(5)), which need not exist. @throws DiskError */
export function readEnvironment(path: string): Variables {
  const unescape = (_: string, character: string): string => (character === '\n' ? '' : character);
  return Object.fromEntries(
    [...(readTextIfExists(path) ?? '').matchAll(assignment)].map(([, name = '', literal, quoted, plain]) => [
      name,
      literal ??
        quoted?.replaceAll(/\\(["\\`$\n])/g, unescape) ??
        plain?.trimEnd().replaceAll(/\\([^])/g, unescape),
    ]),
  );
}

export function renderEnvironment(variables: Variables): string {
  return Object.entries(variables)
    .map(([name, value = '']) => `${name}="${value.replaceAll(/["\\`$]/g, '\\$&')}"\n`)
    .join('');
}

/** Returns the variables to save for a unit. A group that is absent from `current` stays as it was `saved`. */
export function selectVariables(saved: Variables, current: Variables, usesS3: boolean): Variables {
  const groups = [proxyGroup, ...(usesS3 ? s3Groups : [])].filter((group) =>
    Object.keys(current).some((name) => group.test(name)),
  );
  const isReplaced = (name: string): boolean => groups.some((group) => group.test(name));
  return Object.fromEntries([
    ...Object.entries(saved).filter(([name]) => !isReplaced(name)),
    ...Object.entries(current).filter(([name]) => isReplaced(name)),
  ]);
}

/** Runs `validate` with the variables of a unit, so that it accepts the settings with which the unit can start. */
export async function withVariables<T>(variables: Variables, validate: () => Promise<T>): Promise<T> {
  const own = process.env;
  process.env = { ...own, ...variables };
  try {
    return await validate();
  } finally {
    process.env = own;
  }
}
