import type { Identity } from '../../platform/network.ts';
import { withAuthenticated } from './authentication.ts';
import type { Authenticator } from './authentication.ts';
import { origin, type User } from './user.ts';

/** Caches the user per connection, which may carry thousands of requests. */
const users = new WeakMap<Identity, User>();

/**
 * Authenticates a client certificate that the client CA signed. CN is the user name, and O lists the groups.
 */
export const clientCertificate: Authenticator = {
  authenticate({ identity }) {
    if (identity === undefined || identity.signedBy?.includes('ca') === false) return undefined;
    return users.getOrInsertComputed(identity, () => withAuthenticated(userIn(identity)));
  },
};

function userIn(identity: Identity): User {
  const { user, groups, fingerprint } = identity;
  const extra =
    fingerprint === undefined
      ? {}
      : { 'authentication.kubernetes.io/credential-id': [`X509SHA256=${fingerprint}`] };
  return { name: user, uid: '', groups, extra, [origin]: identity };
}
