/** Finds and reads the file of a scenario, without loading the simulator. */

import { existsSync, statSync } from 'node:fs';
import { resolve } from 'node:path';

import { UserError } from '../../src/base/user-error.ts';
import { readInput } from '../../src/host/files/input-file.ts';
import { findShippedScenario } from './shipped-scenarios.ts';

/** Resolves a path or the name of a shipped scenario. A file takes precedence. @throws UserError */
export function locateScenario(file: string): {
  readonly path: string;
  readonly isShipped: boolean;
} {
  const path = resolve(file);
  const shipped = findShippedScenario(file);
  const exists = existsSync(path);
  if (shipped !== undefined && (!exists || statSync(path).isDirectory()))
    return { path: shipped, isShipped: true };
  // readInput throws a more specific error if the path cannot be accessed.
  if (exists || readInput(path) !== undefined) return { path, isShipped: false };
  throw new UserError(
    `scenario ${JSON.stringify(file)} not found: it is neither a file nor a shipped scenario; run \`drydock sim list\` for their names`,
    { exitCode: 2 },
  );
}

/** A pipe can be read only once, but the kind of a scenario is decided before it is loaded. */
const pipeTexts = new Map<string, string>();

export function readScenarioText(path: string): string {
  if (statSync(path).isDirectory())
    throw new UserError(
      `cannot read ${path}: it is a directory, not a scenario; test manifests with \`drydock sim test\``,
      { exitCode: 2 },
    );
  const text = pipeTexts.get(path) ?? readInput(path);
  if (text === undefined) throw new UserError(`cannot read ${path}: it does not exist`, { exitCode: 2 });
  if (!statSync(path).isFile()) pipeTexts.set(path, text);
  return text;
}
