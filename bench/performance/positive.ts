import { InvalidArgumentError } from 'commander';

/** Parses the value of a flag as a positive integer. */
export function positive(text: string): number {
  const value = Number(text);
  if (!Number.isInteger(value) || value < 1) throw new InvalidArgumentError('expected a positive integer');
  return value;
}
