import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';

/**
 * Returns the command that starts Python 3. Installers for Windows create no `python3`. Some create the
 * launcher `py`, which is preferred except in a virtual environment, because `python` may only open the Store.
 */
export function pythonCommand(): string {
  if (process.platform !== 'win32') return 'python3';
  const { PATH = '', VIRTUAL_ENV, CONDA_PREFIX } = process.env;
  if (VIRTUAL_ENV || CONDA_PREFIX) return 'python';
  return PATH.split(delimiter).some((directory) => existsSync(join(directory, 'py.exe'))) ? 'py' : 'python';
}
