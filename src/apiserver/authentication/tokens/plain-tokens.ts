import type { User } from '../user.ts';
import type { TokenAuthenticator } from './token-authenticator.ts';
import type { TokenSources } from './token-sources.ts';

/**
 * Adapts tokens that have no audience, so that they are valid only for this server. `find` returns a token's
 * user.
 */
export function plainTokens(
  audiences: readonly string[],
  find: (token: string, sources: TokenSources) => User | undefined | Promise<User | undefined>,
): TokenAuthenticator {
  return {
    async authenticate(token, given, sources) {
      const requested = given ?? audiences;
      const common = audiences.filter((audience) => requested.includes(audience));
      if (common.length === 0 && audiences.length > 0) return undefined;
      const user = await find(token, sources);
      return user && { user, audiences: common };
    },
  };
}
