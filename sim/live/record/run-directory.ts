import { accessSync, constants, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import { UserError } from '../../../src/base/user-error.ts';
import { runsDirectory } from '../../../src/host/data-directory.ts';
import { makeDirectory } from '../../../src/host/files/atomic-file.ts';

/** The number of runs that the user's directory retains. */
export const runsMax = 50;
const runName = /^\d{8}T\d{6}-.+-\w{6}$/;

/** Creates the directory of a new run among those of the user, and removes the oldest. @throws UserError */
export function createRunDirectory(scenario: string, parent = runsDirectory()): string {
  try {
    makeDirectory(parent);
    accessSync(parent, constants.W_OK);
  } catch (error) {
    throw new UserError(
      `cannot keep the run in ${parent}: ${(error as Error).message}; name another directory with --out`,
      { cause: error, exitCode: 2 },
    );
  }
  const earlier = readdirSync(parent).filter((name) => runName.test(name));
  for (const name of earlier.toSorted().slice(0, 1 - runsMax))
    rmSync(join(parent, name), { recursive: true, force: true });
  const time = new Date().toISOString().replaceAll(/[-:]|\..*/g, '');
  return mkdtempSync(join(parent, `${time}-${scenario}-`));
}
