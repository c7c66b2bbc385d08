import type { HttpResponse } from '../../platform/http.ts';
import type { Credential, CredentialOrigin } from '../../platform/network.ts';

/** A symbol, so that reviews and audit events, which serialize users, leave the origin out. */
export const origin = Symbol('origin');

export const streamGuard = Symbol('streamGuard');

/** An authenticated user, like Kubernetes' user.Info. */
export interface User {
  readonly name: string;
  /** Distinguishes users who had the same name at different times. May be empty. */
  readonly uid: string;
  readonly groups: readonly string[];
  /** Additional attributes from the authenticator, for authorizers and audit. */
  readonly extra: Readonly<Record<string, readonly string[]>>;
  /** Describes the certificate or token with which the user authenticated. */
  readonly [origin]?: CredentialOrigin;
  /** Set if the request has a token. Returns a response whose stream ends when that token is revoked. */
  readonly [streamGuard]?: (response: HttpResponse) => HttpResponse;
}

export function credentialOf(user: User): Credential {
  return { ...user[origin], user: user.name };
}

export function userOf(name: string, groups: readonly string[]): User {
  return { name, uid: '', groups, extra: {} };
}

export const anonymous: User = userOf('system:anonymous', ['system:unauthenticated']);

/** The identity of the server itself, and of all clients when TLS is disabled. */
export const superuser: User = userOf('system:apiserver', ['system:masters']);
