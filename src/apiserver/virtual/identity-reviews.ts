import { badRequest } from '../../api/meta/errors.ts';
import { listOf, mapOf, textOf } from '../../api/formats/json.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import { formatTime } from '../../api/formats/time.ts';
import { withAuthenticated } from '../authentication/authentication.ts';
import type { BearerTokens } from '../authentication/tokens/bearer-tokens.ts';
import { InvalidToken } from '../authentication/tokens/token-authenticator.ts';
import type { User } from '../authentication/user.ts';
import { reviewResource } from './virtual-resource.ts';
import type { ReviewResource } from './virtual-resource.ts';

const groupVersion = 'authentication.k8s.io/v1';

/** Returns the SelfSubjectReview and TokenReview resources. `audiences` are this server's own. */
export function identityReviews(
  tokens: BearerTokens,
  audiences: readonly string[],
): readonly ReviewResource[] {
  return [
    reviewResource(groupVersion, 'selfsubjectreviews', ({ user, nowMillis }) => ({
      kind: 'SelfSubjectReview',
      apiVersion: groupVersion,
      metadata: { creationTimestamp: formatTime(nowMillis) },
      status: { userInfo: userInfoOf(user) },
    })),
    reviewResource(groupVersion, 'tokenreviews', async ({ object }) => {
      const { token, audiences: given } = mapOf(object['spec']);
      if (textOf(token) === '') throw badRequest('token is required for TokenReview in authentication');
      const requested = listOf(given).map(textOf);
      try {
        const holder = await tokens.holderOf(textOf(token), requested.length === 0 ? audiences : requested);
        const user = userInfoOf(withAuthenticated(holder.user));
        return { ...object, status: { authenticated: true, user, audiences: holder.audiences } };
      } catch (error) {
        if (!(error instanceof InvalidToken)) throw error;
        return { ...object, status: { error: error.message } };
      }
    }),
  ];
}

/** Converts a user to an authentication/v1 UserInfo. */
function userInfoOf({ name, uid, groups, extra }: User): JsonMap {
  return { username: name, uid, groups, extra };
}
