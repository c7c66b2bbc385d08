import type { User } from '../user.ts';

/** The user of a valid token, and the audiences that the token is valid for. */
export interface TokenHolder {
  readonly user: User;
  /** A subset of the requested audiences. */
  readonly audiences: readonly string[];
}

/** Authenticates one type of bearer token. */
export interface TokenAuthenticator {
  /**
   * Resolves with undefined if the token is of another type. `audiences` defaults to this server's. Rejects
   * with InvalidToken.
   */
  authenticate(token: string, audiences: readonly string[] | undefined): Promise<TokenHolder | undefined>;
}

/** The error for an invalid token. Its message appears in logs and TokenReviews. */
export class InvalidToken extends Error {
  override readonly name = 'InvalidToken';
}
