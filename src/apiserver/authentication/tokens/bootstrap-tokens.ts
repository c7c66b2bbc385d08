import {
  bootstrapTokenNamespace,
  bootstrapTokenPrefix,
  readBootstrapToken,
} from '../../../api/tokens/bootstrap-token.ts';
import type { Clock } from '../../../platform/clock.ts';
import { origin, type User } from '../user.ts';
import type { TokenSources } from './token-sources.ts';

const secrets = { group: '', version: 'v1', resource: 'secrets' } as const;
const baseGroup = 'system:bootstrappers';

/**
 * Authenticates the `ID.SECRET` tokens with which nodes join. Each is stored in the kube-system secret
 * `bootstrap-token-ID` until it expires.
 */
export function bootstrapTokens(
  clock: Clock,
): (token: string, sources: TokenSources) => Promise<User | undefined> {
  return async (token, sources) => {
    const [, id, secret] = /^([a-z0-9]{6})\.([a-z0-9]{16})$/.exec(token) ?? [];
    if (id === undefined) return undefined;
    const object = await sources.find(secrets, bootstrapTokenNamespace, bootstrapTokenPrefix + id);
    if (object === undefined || object.metadata.deletionTimestamp !== undefined) return undefined;
    const kept = readBootstrapToken(object);
    if (kept === undefined || kept.secret !== secret || !kept.authenticates) return undefined;
    if ((kept.expiryMillis ?? Infinity) <= clock.wallMillis()) return undefined;
    // Allow only bootstrapper groups, so that write access to such a secret does not grant `system:masters`.
    const own = kept.groups.filter((group) => /^system:bootstrappers:[a-z0-9:-]{0,255}[a-z0-9]$/.test(group));
    return {
      name: `system:bootstrap:${id}`,
      uid: '',
      groups: [baseGroup, ...own],
      extra: {},
      [origin]: { issuedAtMillis: Date.parse(object.metadata.creationTimestamp) },
    };
  };
}
