import { UserError } from '../base/user-error.ts';

/** Parses the value of an integer flag. @throws UserError naming the flag and its valid range */
export function integerOption(flag: string, text: string, least: number, most: number): number {
  // Require digits, because Number() also accepts '', 0x3 and 1e0.
  const value = /^-?\d+$/.test(text) ? Number(text) : Number.NaN;
  if (!Number.isInteger(value) || value < least || value > most) {
    const shown = text === '' ? '""' : text;
    throw new UserError(`${flag} ${shown} is not a whole number from ${least} to ${most}`, { exitCode: 2 });
  }
  return value;
}

export function usage(message: string): UserError {
  return new UserError(message, { exitCode: 2 });
}
