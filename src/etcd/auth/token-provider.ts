import type { AuthInfo } from '../../mvcc/auth/auth-store.ts';

/** Issues and checks the tokens that identify a user in requests after Authenticate. */
export interface TokenProvider {
  /**
   * Returns the token prefix that Authenticate replicates through the log, or '' if tokens are not
   * replicated.
   */
  prefix(): string;
  /**
   * Returns the token for `username`. `applied` is the token that applying the log entry built from the
   * prefix. Rejects if the provider can only verify tokens.
   */
  issue(username: string, authRevision: number, applied: string): Promise<string>;
  /**
   * Returns the token's user, or undefined if the token is invalid. Returns a promise only if it has to wait.
   */
  identify(token: string): AuthInfo | undefined | Promise<AuthInfo | undefined>;
}
