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
const readPermissions: ReadonlySet<number> = new Set([0, 2]);
const root = 'root';

/**
 * Checks that no write is applied for a user without permission, or for a user authorized at an outdated auth
 * revision. It derives its own model of users and roles from the log, and inspects the changes of each
 * request. A read must have been permitted at some time between its call and its return.
 */
export class AuthRules implements Checker {
  readonly name = 'auth-rules';
  readonly factTypes: readonly FactType[] = ['request-applied', 'client-call', 'client-return'];
  exercised = false;
  readonly #users = new Map<string, Set<string>>();
  readonly #roles = new Map<string, Grant[]>();
  /** The outstanding reads that have not been permitted so far, by client. */
  readonly #forbiddenReads = new Map<string, { readonly user: string; readonly key: string }>();
  #enabled = false;
  #revision = 1;

  observe(observation: Observation): Violation | undefined {
    if (observation.type !== 'request-applied') return this.#checkRead(observation);
    const message = this.#enabled
      ? this.#check(observation.request, observation.auth, observation.events, observation.revision)
      : undefined;
    if (observation.request.type === 'auth') this.#apply(observation.request.request, observation.auth);
    for (const [client, { user, key }] of this.#forbiddenReads)
      if (this.#may(readPermissions, user, key)) this.#forbiddenReads.delete(client);
    return message === undefined
      ? undefined
      : { checker: this.name, atMillis: observation.atMillis, message };
  }

  #checkRead(fact: Observation): Violation | undefined {
    if (fact.type === 'client-call') {
      const { client, user, operation } = fact;
      if (user !== undefined && operation.type === 'get' && !this.#may(readPermissions, user, operation.key))
        this.#forbiddenReads.set(client, { user, key: operation.key });
    }
    if (fact.type !== 'client-return') return undefined;
    const read = this.#forbiddenReads.get(fact.client);
    this.#forbiddenReads.delete(fact.client);
    if (read === undefined || fact.outcome.type !== 'got') return undefined;
    return {
      checker: this.name,
      atMillis: fact.atMillis,
      message: `${read.user} read ${read.key} without permission`,
    };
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
    const forbidden = events.find(({ kv }) => !this.#may(writePermissions, username, kv.key));
    if (forbidden === undefined) return undefined;
    const roles = [...(this.#users.get(username) ?? [])].join(', ') || 'none';
    return `${what} was applied for ${username}, who has no write permission for ${forbidden.kv.key} (roles: ${roles})`;
  }

  #may(permissions: ReadonlySet<number>, username: string, key: string): boolean {
    if (!this.#enabled || this.#isRoot(username)) return true;
    return [...(this.#users.get(username) ?? [])].some((role) =>
      (this.#roles.get(role) ?? []).some(
        (grant) => permissions.has(grant.type) && rangeContains(grant.key, grant.rangeEnd, key),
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
