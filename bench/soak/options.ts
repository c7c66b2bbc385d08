import { join } from 'node:path';

import { InvalidArgumentError } from 'commander';

export function positive(text: string): number {
  const value = Number(text);
  if (!Number.isInteger(value) || value < 1) throw new InvalidArgumentError('expected a positive integer');
  return value;
}

/** The command that runs this build of drydock. */
export const drydock: readonly string[] = [
  process.execPath,
  join(import.meta.dirname, '../../program/cli/drydock.js'),
];
