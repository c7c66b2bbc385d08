/** An authenticated user, like Kubernetes' user.Info. */
export interface User {
  readonly name: string;
  /** Distinguishes users who had the same name at different times. May be empty. */
  readonly uid: string;
  readonly groups: readonly string[];
  /** Additional attributes from the authenticator, for authorizers and audit. */
  readonly extra: Readonly<Record<string, readonly string[]>>;
}

export function userOf(name: string, groups: readonly string[]): User {
  return { name, uid: '', groups, extra: {} };
}

export const anonymous: User = userOf('system:anonymous', ['system:unauthenticated']);

/** The identity of the server itself, and of all clients when TLS is disabled. */
export const superuser: User = userOf('system:apiserver', ['system:masters']);
