import { unauthorized } from '../../api/meta/errors.ts';
import type { HttpServerRequest } from '../../platform/http.ts';
import { anonymous, superuser } from './user.ts';
import type { User } from './user.ts';

/**
 * One authentication method. The methods are tried in order, and a request without credentials is anonymous.
 *
 * Authenticators only identify the user, from the request and sometimes from stored objects. Permissions are
 * decided in authorization/.
 *
 * Invariants
 *   N1  Invalid credentials are rejected. They never fall back to anonymous access.
 *   N2  Every user except the anonymous one is in `system:authenticated`.
 */
export interface Authenticator {
  /**
   * Returns undefined if the request has no credentials of this type. Rejects with ApiError Unauthorized if
   * they are invalid.
   */
  authenticate(request: HttpServerRequest): User | undefined | Promise<User | undefined>;
}

export class Authentication {
  readonly #authenticators: readonly Authenticator[];
  readonly #defaultUser: User | undefined;
  /** The paths that allow anonymous requests. Undefined means all paths. */
  readonly #openPaths: ReadonlySet<string> | undefined;

  /**
   * If `tls` is `none`, a request without credentials is the superuser, which is for tests and trusted
   * networks. `admitsAnonymous` allows anonymous requests, and a set limits that to the given paths.
   */
  constructor(
    tls: 'mutual' | 'none',
    authenticators: readonly Authenticator[],
    admitsAnonymous: boolean | ReadonlySet<string> = true,
  ) {
    this.#authenticators = authenticators;
    this.#defaultUser = tls === 'none' ? superuser : admitsAnonymous === false ? undefined : anonymous;
    this.#openPaths = typeof admitsAnonymous === 'object' ? admitsAnonymous : undefined;
  }

  /** Rejects with ApiError Unauthorized. */
  async authenticate(request: HttpServerRequest): Promise<User> {
    for (const authenticator of this.#authenticators) {
      const result = authenticator.authenticate(request);
      const user = result instanceof Promise ? await result : result;
      if (user !== undefined) return withAuthenticated(user);
    }
    // A client certificate that no authenticator accepted is an invalid credential.
    if (this.#defaultUser === undefined || request.identity !== undefined) throw unauthorized();
    if (this.#openPaths?.has(request.path.split('?', 1)[0]!) === false) throw unauthorized();
    return this.#defaultUser;
  }
}

/** Adds the `system:authenticated` group, unless the user is anonymous. */
export function withAuthenticated(user: User): User {
  // An authenticating proxy may also forward anonymous users.
  if (user.name === anonymous.name || user.groups.includes('system:unauthenticated')) return user;
  const group = 'system:authenticated';
  return user.groups.includes(group) ? user : { ...user, groups: [...user.groups, group] };
}
