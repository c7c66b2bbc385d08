import { UserError } from '../base/user-error.ts';

/** Parses the value of an integer flag. @throws UserError naming the flag and its valid range */
export function integerOption(flag: string, text: string, min: number, max: number): number {
  // Require digits, because Number() also accepts '', 0x3 and 1e0.
  const value = /^-?\d+$/.test(text) ? Number(text) : Number.NaN;
  if (!Number.isInteger(value) || value < min || value > max) {
    const shown = text === '' ? '""' : text;
    throw new UserError(`${flag} ${shown} is not a whole number from ${min} to ${max}`, { exitCode: 2 });
  }
  return value;
}

export function usageError(message: string): UserError {
  return new UserError(message, { exitCode: 2 });
}
