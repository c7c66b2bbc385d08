import type { User } from '../user.ts';
import type { TokenSources } from './token-sources.ts';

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
   * with InvalidToken. It reads stored objects only through `sources`.
   */
  authenticate(
    token: string,
    audiences: readonly string[] | undefined,
    sources: TokenSources,
  ): Promise<TokenHolder | undefined>;
}

/** The error for an invalid token. Its message appears in logs and TokenReviews. */
export class InvalidToken extends Error {
  override readonly name = 'InvalidToken';
  /**
   * Whether the token's open streams continue. They do if its issuer is unavailable, and if an ID token has expired or
   * its key was rotated, because neither revokes the user's access.
   */
  readonly keepsStreams: boolean;

  constructor(message: string, { keepsStreams = false } = {}) {
    super(message);
    this.keepsStreams = keepsStreams;
  }
}
