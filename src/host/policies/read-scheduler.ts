/** Reads the part `scheduler:PROGRAM [ARGUMENTS]` of a policy. */

import { delimiter, resolve } from 'node:path';

import type { BundlePart, CommandPart } from '../../scheduler/loading/bundle.ts';
import { resolveParameters } from '../../scheduler/loading/parameters.ts';
import { isExecutable } from '../files/is-file.ts';
import { recordInput } from '../files/recorded-inputs.ts';
import { configurationIn } from './scheduler-configuration.ts';

export const schedulerName = 'default-scheduler';
/** `timeout` is the time in seconds that the scheduler may take to start, and for each decision. */
const parameters = { timeout: 30 };
/** drydock connects the scheduler, and reads its log. */
const reservedFlag = /^--?(kubeconfig|master|secure-port|leader-elect|v|vmodule|logging-format)(=|$)/;

/** `readFile` reads the file after `--config`. @throws Error */
export function readSchedulerPart(
  part: CommandPart,
  directory: string,
  readFile: (path: string) => BundlePart,
): CommandPart {
  const [program, ...words] = part.words;
  const path = findProgram(program!, directory);
  recordInput(path);
  timeoutMillisOf(part.values);
  const reserved = words.find((word) => reservedFlag.test(word));
  if (reserved !== undefined)
    throw new Error(`drydock sets the flag ${reserved.split('=')[0]} itself: remove it`);
  const at = words.indexOf('--config');
  const [, configPath] = at < 0 ? [] : words.splice(at, 2);
  if (at >= 0 && (configPath === undefined || words.includes('--config')))
    throw new Error('expected one file after --config');
  const file = configPath === undefined ? undefined : readFile(resolve(directory, configPath));
  if (file !== undefined && file.type !== 'configuration')
    throw new Error(`${configPath} is not a KubeSchedulerConfiguration`);
  const { value, omitted } = configurationIn(
    { name: part.name, parts: file === undefined ? [] : [file] },
    schedulerName,
  );
  return { ...part, words: [path, ...words], scheduler: { configuration: value, path: file?.path, omitted } };
}

/** @throws Error if a parameter is invalid */
export function timeoutMillisOf(values: CommandPart['values']): number {
  const timeout = resolveParameters(parameters, values)['timeout'] as number;
  if (timeout > 0 && timeout <= 86_400) return 1000 * timeout;
  throw new Error(`invalid parameter timeout=${timeout}: expected a positive number of seconds, up to a day`);
}

function findProgram(program: string, directory: string): string {
  const isPath = /[\\/]/.test(program);
  const directories = isPath ? [directory] : (process.env['PATH'] ?? '').split(delimiter).filter(Boolean);
  const found = directories.map((each) => resolve(each, program)).find(isExecutable);
  if (found !== undefined) return found;
  throw new Error(
    isPath
      ? `${resolve(directory, program)} is not an executable file`
      : `${program} is not on the PATH: install it, or give its path, such as ./${program}`,
  );
}
