/** Reads the command of the unit that is installed on this host. */

import { expectedDataDirectory } from './data-directory.ts';
import { readTextIfExists } from './files/config-file.ts';
import { unitPath, type ServiceRole } from './systemd.ts';

/** drydock puts every word of a unit in double quotes, but an operator may not. */
const wordPattern = /(?:"(?:[^"\\]|\\.)*"|'[^']*'|[^\s"'])+/g;

/** Returns the flags that the unit passes to `drydock ROLE`, or none if there is no such unit. */
export function readUnitFlags(role: ServiceRole): readonly string[] {
  return parseUnitFlags(role, readTextIfExists(unitPath(role)) ?? '');
}

export function parseUnitFlags(role: ServiceRole, unit: string): readonly string[] {
  const [, command = ''] = /^ExecStart=(.*)/m.exec(unit.replaceAll('\\\n', ' ')) ?? [];
  const words = (command.match(wordPattern) ?? []).map((word) =>
    word.replaceAll(/"((?:[^"\\]|\\.)*)"|'([^']*)'/g, '$1$2').replaceAll(/\\(.)|([%$])\2/g, '$1$2'),
  );
  return words.includes(role) ? words.slice(words.indexOf(role) + 1) : [];
}

/** Returns the data directory of a role's unit, or the default one if there is no unit. */
export function unitDirectoryOf(role: ServiceRole): string {
  const words = readUnitFlags(role).flatMap((word) => word.split(/(?<=^--data-dir)=/));
  const index = words.lastIndexOf('--data-dir');
  return (index === -1 ? undefined : words[index + 1]) ?? expectedDataDirectory(role);
}
