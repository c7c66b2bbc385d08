import { unauthorized } from '../../api/meta/errors.ts';
import type { HttpServerRequest } from '../../platform/http.ts';
import { anonymous, superuser } from './user.ts';
import type { User } from './user.ts';

/**
 * authentication/: who asks. One file for each way to show it, asked in order; who shows nothing is anonymous.
 *
 * Boundary: reads requests and, where a way needs it, objects. What the user may do is authorization's affair.
 *
 * Invariants
 *   N1  A proof that is shown and wrong is refused; it never makes somebody anonymous.
 *   N2  Everybody but the anonymous is in `system:authenticated`.
 */
export interface Authenticator {
  /** undefined: the request shows nothing of this sort. Rejects with ApiError Unauthorized when it is wrong. */
  authenticate(request: HttpServerRequest): User | undefined | Promise<User | undefined>;
}

export class Authentication {
  readonly #ways: readonly Authenticator[];
  readonly #nobody: User | undefined;
  /** Where alone nobody has to say who he is; undefined = everywhere. */
  readonly #openPaths: ReadonlySet<string> | undefined;

  /**
   * `tls` none: everybody is trusted. For tests and for a network that is itself the lock. `admitsAnonymous` false: who shows nothing
   * is turned away; a set: but at these paths.
   */
  constructor(
    tls: 'mutual' | 'none',
    ways: readonly Authenticator[],
    admitsAnonymous: boolean | ReadonlySet<string> = true,
  ) {
    this.#ways = ways;
    this.#nobody = tls === 'none' ? superuser : admitsAnonymous === false ? undefined : anonymous;
    this.#openPaths = typeof admitsAnonymous === 'object' ? admitsAnonymous : undefined;
  }

  /** Rejects with ApiError Unauthorized. */
  async authenticate(request: HttpServerRequest): Promise<User> {
    for (const way of this.#ways) {
      const answer = way.authenticate(request);
      const user = answer instanceof Promise ? await answer : answer;
      if (user !== undefined) return withAuthenticated(user);
    }
    // A certificate that made nobody of its owner was shown in vain.
    if (this.#nobody === undefined || request.identity !== undefined) throw unauthorized();
    if (this.#openPaths?.has(request.path.split('?', 1)[0]!) === false) throw unauthorized();
    return this.#nobody;
  }
}

/** Everybody who shows who he is belongs together. */
export function withAuthenticated(user: User): User {
  // A proxy passes on those, too, who showed it nothing.
  if (user.name === anonymous.name || user.groups.includes('system:unauthenticated')) return user;
  const group = 'system:authenticated';
  return user.groups.includes(group) ? user : { ...user, groups: [...user.groups, group] };
}
