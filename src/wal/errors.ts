/**
 * The kinds of WAL error:
 * - `missing`: there is no log to open.
 * - `exists`: there is already a log where one is to be created.
 * - `damaged`: acknowledged records cannot be read.
 * - `broken`: a write or sync failed, and the log accepts nothing more until it is reopened.
 */
export type WalErrorCode = 'missing' | 'exists' | 'damaged' | 'broken';

/** Reports that the log or a snapshot file cannot be used. The message gives the location and the remedy. */
export class WalError extends Error {
  override readonly name = 'WalError';
  readonly code: WalErrorCode;
  /** The affected file or directory. */
  readonly path: string;

  constructor(code: WalErrorCode, path: string, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
    this.path = path;
  }
}
