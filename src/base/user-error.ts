/**
 * An expected failure that the user can correct. The message names the operation, the object, the cause and
 * the remedy.
 *
 * The command line prints the message without a stack trace and exits with `exitCode`: 1 for a failure, 2 for
 * incorrect usage.
 */
export class UserError extends Error {
  override readonly name = 'UserError';
  readonly exitCode: number;

  constructor(message: string, options: ErrorOptions & { exitCode?: number } = {}) {
    super(message, options);
    this.exitCode = options.exitCode ?? 1;
  }
}
