import type { AuthRequest } from '../../../src/mvcc/auth/auth-request.ts';
import type { Request, RequestAuth } from '../../../src/etcd/member/request.ts';
import type { Event } from '../../../src/mvcc/types.ts';
import type { Checker, FactType, Observation, Violation } from '../../cluster/observations.ts';

interface Grant {
  readonly key: string;
  readonly rangeEnd: string;
  readonly type: number;
}

/** The etcd permission types that allow writes: WRITE and READWRITE. */
const writePermissions: ReadonlySet<number> = new Set([1, 2]);
const root = 'root';

/**
 * Checks that no write is applied for a user without permission, or for a user authorized at an outdated auth
 * revision. It derives its own model of users and roles from the log, and inspects the changes of each
 * request.
 */
export class AuthRules implements Checker {
  readonly name = 'auth-rules';
  readonly factTypes: readonly FactType[] = ['request-applied'];
  exercised = false;
  readonly #users = new Map<string, Set<string>>();
  readonly #roles = new Map<string, Grant[]>();
  #enabled = false;
  #revision = 1;

  observe(observation: Observation): Violation | undefined {
    if (observation.type !== 'request-applied') return undefined;
    const message = this.#enabled
      ? this.#check(observation.request, observation.auth, observation.events, observation.revision)
      : undefined;
    if (observation.request.type === 'auth') this.#apply(observation.request.request, observation.auth);
    return message === undefined
      ? undefined
      : { checker: this.name, atMillis: observation.atMillis, message };
  }

  finish(): undefined {
    return undefined;
  }

  #check(
    request: Request,
    auth: RequestAuth | undefined,
    events: readonly Event[],
    revision: number,
  ): string | undefined {
    if (events.length === 0) return undefined;
    this.exercised = true;
    const what = `the ${request.type} that created revision ${revision}`;
    if (auth === undefined) {
      // Lease expiry revokes leases without a user.
      return request.type === 'lease-revoke'
        ? undefined
        : `${what} was applied without an authenticated user`;
    }
    const { username, authRevision } = auth;
    if (authRevision < this.#revision && !(request.type === 'lease-revoke' && this.#isRoot(username))) {
      return `${what} was applied for ${username}, who was authorized at auth revision ${authRevision}, but the current auth revision is ${this.#revision}`;
    }
    const forbidden = events.find(({ kv }) => !this.#mayWrite(username, kv.key));
    if (forbidden === undefined) return undefined;
    const roles = [...(this.#users.get(username) ?? [])].join(', ') || 'none';
    return `${what} was applied for ${username}, who has no write permission for ${forbidden.kv.key} (roles: ${roles})`;
  }

  #mayWrite(username: string, key: string): boolean {
    if (this.#isRoot(username)) return true;
    return [...(this.#users.get(username) ?? [])].some((role) =>
      (this.#roles.get(role) ?? []).some(
        (grant) => writePermissions.has(grant.type) && rangeContains(grant.key, grant.rangeEnd, key),
      ),
    );
  }

  #isRoot(username: string): boolean {
    return this.#users.get(username)?.has(root) === true;
  }

  /** Applies an auth request to the model. A rejected request changes nothing. */
  #apply(request: AuthRequest, auth: RequestAuth | undefined): void {
    if (request.type === 'authenticate') return;
    if (this.#enabled && !this.#isRoot(auth?.username ?? '')) return;
    if (this.#change(request)) this.#revision++;
  }

  /** Reports whether the request made a change that increments the auth revision. */
  #change(request: Exclude<AuthRequest, { readonly type: 'authenticate' }>): boolean {
    const protectedName = 'name' in request && this.#enabled && request.name === root;
    switch (request.type) {
      case 'enable':
        this.#enabled ||= this.#isRoot(root);
        return false;
      case 'disable': {
        const was = this.#enabled;
        this.#enabled = false;
        return was;
      }
      case 'user-add':
        if (request.name === '' || this.#users.has(request.name)) return false;
        this.#users.set(request.name, new Set());
        return true;
      case 'user-delete':
        return !protectedName && this.#users.delete(request.name);
      case 'user-change-password':
        return this.#users.has(request.name);
      case 'user-grant-role': {
        const roles = this.#users.get(request.name);
        if (roles === undefined || roles.has(request.role)) return false;
        if (request.role !== root && !this.#roles.has(request.role)) return false;
        roles.add(request.role);
        return true;
      }
      case 'user-revoke-role':
        if (protectedName && request.role === root) return false;
        return this.#users.get(request.name)?.delete(request.role) ?? false;
      case 'role-add':
        if (request.name === '' || this.#roles.has(request.name)) return false;
        this.#roles.set(request.name, []);
        return true;
      case 'role-delete':
        if (protectedName || !this.#roles.delete(request.name)) return false;
        for (const roles of this.#users.values()) roles.delete(request.name);
        return true;
      case 'role-grant-permission': {
        const { name, permission } = request;
        const grants = this.#roles.get(name);
        if (grants === undefined || permission === undefined) return false;
        const { key, rangeEnd } = permission;
        if (key === '' || (rangeEnd !== '' && rangeEnd !== '\0' && rangeEnd <= key)) return false;
        const same = grants.findIndex((one) => one.key === key && one.rangeEnd === rangeEnd);
        if (same >= 0) grants.splice(same, 1);
        grants.push(permission);
        return true;
      }
      case 'role-revoke-permission': {
        const grants = this.#roles.get(request.name) ?? [];
        const remaining = grants.filter(
          (one) => one.key !== request.key || one.rangeEnd !== request.rangeEnd,
        );
        if (remaining.length === grants.length) return false;
        this.#roles.set(request.name, remaining);
        return true;
      }
    }
  }
}

function rangeContains(from: string, rangeEnd: string, key: string): boolean {
  if (rangeEnd === '') return key === from;
  return key >= from && (rangeEnd === '\0' || key < rangeEnd);
}
