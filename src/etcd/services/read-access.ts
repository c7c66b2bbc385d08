import type { ServerCall } from '../../grpc/service.ts';
import type { KeyRange } from '../../mvcc/types.ts';
import { tokenOf } from '../auth/authenticator.ts';
import { EtcdError, fromAuthError, throwIfDenied } from '../errors.ts';
import type { ServiceContext } from './service.ts';

/**
 * Checks that the caller may read `range`, and calls `revoked` after each change of the auth store that leaves the
 * caller without that access. That happens before the next entry is applied, so a watch sees no later write, and its
 * events need no check. Returns a function that ends the calls.
 *
 * @throws EtcdError if the caller has no access now
 */
export function holdReadAccess(
  { member, authenticate }: ServiceContext,
  call: ServerCall,
  range: KeyRange,
  revoked: (error: EtcdError) => void,
): () => void {
  const first = authenticate(call);
  throwIfDenied(member.auth.checkRead(range, first));
  const passwordOf = (name: string): string | undefined => member.auth.user(name)?.passwordHash;
  // The token is not checked again, because it expires while a watch is idle, and a JWT with any auth change.
  const login = first && tokenOf(call) !== undefined && { ...first, hash: passwordOf(first.username) };
  return member.auth.onChange(() => {
    const { auth } = member;
    if (!auth.enabled) return;
    try {
      if (login && passwordOf(login.username) !== login.hash) throw fromAuthError('auth-token-invalid');
      const caller = login ? { username: login.username, authRevision: auth.revision } : authenticate(call);
      throwIfDenied(auth.checkRead(range, caller));
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      revoked(error);
    }
  });
}
