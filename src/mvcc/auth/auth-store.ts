import { assert } from '../../base/assert.ts';
import { compareBytes, encodeUtf8 } from '../../base/bytes.ts';
import { err, ok, type Result } from '../../base/result.ts';
import type { Backend } from '../backend.ts';
import { endOf } from '../key-range.ts';
import { type Budget, costs, finish, type Sliced, unlimited } from '../slices.ts';
import { sortByBytes } from '../sort-table.ts';
import type { KeyRange } from '../types.ts';
import {
  authStateName,
  decodeAuthState,
  encodeAuthState,
  encodeRole,
  encodeUser,
  rolePrefix,
  userPrefix,
} from './auth-codec.ts';
import type { AuthRequest, AuthResponse } from './auth-request.ts';
import { type AuthTables, authValueCost, loadAuthTables } from './auth-tables.ts';
import {
  type AuthErrorCode,
  type Permission,
  permissionTypes,
  type Role,
  rootName,
  type User,
} from './auth-types.ts';
import {
  checkPermissions,
  type GuardedRequest,
  type LeaseKeys,
  type Permissions,
} from './permission-check.ts';
import { SpanSet } from './span-set.ts';

/** The caller, and the auth store revision at which the caller was authenticated. */
export interface AuthInfo {
  readonly username: string;
  readonly authRevision: number;
}

/** Receives the events that affect tokens, in log order. It must not call back into the store. */
export interface TokenObserver {
  /** `token` was issued to `username`. */
  assigned(token: string, username: string): void;
  /** The user was deleted or has a new password, which invalidates all of its tokens. */
  userChanged(username: string): void;
  disabled(): void;
}

/** The union of the permissions of a user's roles. */
interface MergedPermissions {
  readonly read: SpanSet;
  readonly write: SpanSet;
}

/**
 * etcd's users, roles and permissions, as replicated state next to the data (server/auth/store.go).
 *
 * Like Store, it is driven by the log: the same requests in the same order give the same state and results on
 * every member. Each request is authorized at apply time, against the permissions at that point.
 *
 * It is pure and synchronous, and has no clock or wire format. Password hashing and tokens are in etcd/auth/.
 *
 * Invariants
 * - A1: A rejected request changes nothing.
 * - A2: Every change to users, roles or permissions increments the revision. So does disabling auth, but not
 *   enabling it.
 * - A3: While auth is enabled, the user root exists and has the role root, so that auth can be disabled
 *   again.
 * - A4: The backend's values under `auth/` are the whole state. Reopening the backend gives the same store.
 * - A5: A request is allowed only if the user has the role root, or the user's roles cover every key that it
 *   can reach. A caller authenticated at an older revision is rejected with `auth-revision-old`.
 */
export class AuthStore {
  readonly #backend: Backend;
  readonly #users: AuthTables['users'];
  readonly #roles: AuthTables['roles'];
  readonly #userNumbers: AuthTables['userNumbers'];
  readonly #roleNumbers: AuthTables['roleNumbers'];
  /** A cache of merged permissions by user. Entries are dropped when the user or a role changes. */
  readonly #merged = new Map<string, MergedPermissions>();
  #enabled: boolean;
  #revision: number;
  #workUnits = 0;
  /** The holder of simple tokens, if any. */
  observer: TokenObserver | undefined;
  #listeners = new Set<() => void>();

  /** Without `tables`, it loads the users and roles from `backend` in one step. */
  constructor(backend: Backend, tables = finish(loadAuthTables(backend, unlimited))) {
    this.#backend = backend;
    this.#users = tables.users;
    this.#roles = tables.roles;
    this.#userNumbers = tables.userNumbers;
    this.#roleNumbers = tables.roleNumbers;
    const state = decodeAuthState(backend.value(authStateName));
    this.#enabled = state.enabled;
    this.#revision = state.revision;
  }

  get enabled(): boolean {
    return this.#enabled;
  }

  get revision(): number {
    return this.#revision;
  }

  /** The work of all changes so far, in units of a Budget. A change cannot pause, but can end a slice. */
  get workUnits(): number {
    return this.#workUnits;
  }

  user(name: string): User | undefined {
    return this.#users.get(name);
  }

  /** Returns a role. The root role, if it has been added, is reported as having all permissions. */
  role(name: string): Role | undefined {
    const role = this.#roles.get(name);
    return role !== undefined && name === rootName ? { name, permissions: [everything] } : role;
  }

  /** Returns the user names at the first slice, in byte order. */
  userNames(budget: Budget): Sliced<string[]> {
    return sortByBytes([...this.#users.keys()], encodeUtf8, budget);
  }

  /** Returns the role names at the first slice, in byte order. */
  roleNames(budget: Budget): Sliced<string[]> {
    return sortByBytes([...this.#roles.keys()], encodeUtf8, budget);
  }

  /**
   * Returns the credentials for the cluster's own requests (etcd's WithRoot), so that an expired lease is
   * revoked whatever keys it has.
   */
  rootInfo(): AuthInfo | undefined {
    return this.#enabled ? { username: rootName, authRevision: this.#revision } : undefined;
  }

  /** Applies the request of the committed log entry at `index`. */
  apply(request: AuthRequest, index: number): Result<AuthResponse, AuthErrorCode> {
    if (request.type === 'authenticate') return this.#authenticate(request.name, request.tokenPrefix, index);
    const denied = this.#change(request);
    if (denied !== undefined) return err(denied);
    for (const listener of this.#listeners) listener();
    return ok(noToken);
  }

  /** Calls `listener` after each change, until the returned function is called. It must only read the store. */
  onChange(listener: () => void): () => void {
    const listeners = this.#listeners;
    listeners.add(listener);
    return () => void listeners.delete(listener);
  }

  /** Takes over the listeners of the store that this one replaces, and calls them, because anything may have changed. */
  adoptListeners(replaced: AuthStore): void {
    this.#listeners = replaced.#listeners;
    for (const listener of this.#listeners) listener();
  }

  /**
   * Authorizes a request at apply time. Like all `check*` methods, returns the error code, or undefined if
   * allowed.
   */
  checkRequest(
    request: GuardedRequest,
    info: AuthInfo | undefined,
    leases: LeaseKeys,
  ): AuthErrorCode | undefined {
    return this.#enabled ? checkPermissions(request, this.permissionsOf(info), leases) : undefined;
  }

  /** Checks that the caller may read `range`, given in wire form. Used for ranges and watches. */
  checkRead(range: KeyRange, info: AuthInfo | undefined): AuthErrorCode | undefined {
    return this.#enabled ? this.#checkRange(range, info, 'read') : undefined;
  }

  /** Checks that the caller has the root role. */
  checkAdmin(info: AuthInfo | undefined): AuthErrorCode | undefined {
    return this.#enabled ? this.#checkAdmin(info) : undefined;
  }

  /** Checks that the caller is not anonymous. */
  checkNamed(info: AuthInfo | undefined): AuthErrorCode | undefined {
    return this.#enabled && (info?.username ?? '') === '' ? 'user-name-empty' : undefined;
  }

  /** Checks that the caller may read a user. Every user may read itself. */
  checkUserGet(name: string, info: AuthInfo | undefined): AuthErrorCode | undefined {
    const denied = this.checkAdmin(info);
    return denied !== undefined && name === info?.username ? undefined : denied;
  }

  /** Checks that the caller may read a role. Every user may read its own roles. */
  checkRoleGet(name: string, info: AuthInfo | undefined): AuthErrorCode | undefined {
    const denied = this.checkAdmin(info);
    const roles = info === undefined ? undefined : this.#users.get(info.username)?.roles;
    return denied !== undefined && roles?.includes(name) === true ? undefined : denied;
  }

  /** Returns the caller's permissions, for checking the parts of a request one by one. */
  permissionsOf(info: AuthInfo | undefined): Permissions {
    return {
      read: (range) => (this.#enabled ? this.#checkRange(range, info, 'read') : undefined),
      write: (range) => (this.#enabled ? this.#checkRange(range, info, 'write') : undefined),
      admin: () => this.checkAdmin(info),
    };
  }

  #checkRange(
    range: KeyRange,
    info: AuthInfo | undefined,
    access: 'read' | 'write',
  ): AuthErrorCode | undefined {
    if (info === undefined || info.authRevision === 0) return 'user-name-empty';
    if (info.authRevision < this.#revision) return 'auth-revision-old';
    const user = this.#users.get(info.username);
    if (user === undefined) return 'permission-denied';
    if (user.roles.includes(rootName)) return undefined;
    return this.#mergedOf(user)[access].covers(range) ? undefined : 'permission-denied';
  }

  #checkAdmin(info: AuthInfo | undefined): AuthErrorCode | undefined {
    if (info === undefined || info.username === '') return 'user-name-empty';
    const user = this.#users.get(info.username);
    if (user === undefined) return 'user-not-found';
    return user.roles.includes(rootName) ? undefined : 'permission-denied';
  }

  #mergedOf(user: User): MergedPermissions {
    return this.#merged.getOrInsertComputed(user.name, () => {
      const permissions = user.roles.flatMap((name) => this.#roles.get(name)?.permissions ?? []);
      const { read, write, readWrite } = permissionTypes;
      return {
        read: new SpanSet(permissions.filter(({ type }) => type === read || type === readWrite)),
        write: new SpanSet(permissions.filter(({ type }) => type === write || type === readWrite)),
      };
    });
  }

  #authenticate(name: string, prefix: string, index: number): Result<AuthResponse, AuthErrorCode> {
    if (!this.#enabled) return err('auth-not-enabled');
    const user = this.#users.get(name);
    if (user === undefined || user.noPassword) return err('authentication-failed');
    if (prefix === '') return ok(noToken);
    const token = `${prefix}.${index}`;
    this.observer?.assigned(token, name);
    return ok({ token });
  }

  #change(request: Exclude<AuthRequest, { readonly type: 'authenticate' }>): AuthErrorCode | undefined {
    switch (request.type) {
      case 'enable':
        return this.#enable();
      case 'disable':
        this.#disable();
        return undefined;
      case 'user-add':
        return this.#userAdd(request.name, request.passwordHash, request.noPassword);
      case 'user-delete':
        return this.#userDelete(request.name);
      case 'user-change-password':
        return this.#userChangePassword(request.name, request.passwordHash);
      case 'user-grant-role':
        return this.#userGrantRole(request.name, request.role);
      case 'user-revoke-role':
        return this.#userRevokeRole(request.name, request.role);
      case 'role-add':
        return this.#roleAdd(request.name);
      case 'role-delete':
        return this.#roleDelete(request.name);
      case 'role-grant-permission':
        return this.#roleGrantPermission(request.name, request.permission);
      case 'role-revoke-permission':
        return this.#roleRevokePermission(request.name, request.key, request.rangeEnd);
    }
  }

  #enable(): AuthErrorCode | undefined {
    if (this.#enabled) return undefined;
    const root = this.#users.get(rootName);
    if (root === undefined) return 'root-user-not-found';
    if (!root.roles.includes(rootName)) return 'root-role-not-granted';
    this.#enabled = true;
    this.#saveState();
    return undefined;
  }

  #disable(): void {
    if (!this.#enabled) return;
    this.#enabled = false;
    this.#changed();
    this.observer?.disabled();
  }

  #userAdd(name: string, passwordHash: string, noPassword: boolean): AuthErrorCode | undefined {
    if (name === '') return 'user-name-empty';
    if (this.#users.has(name)) return 'user-exists';
    this.#putUser({ name, passwordHash: noPassword ? '' : passwordHash, noPassword, roles: [] });
    this.#changed();
    return undefined;
  }

  #userDelete(name: string): AuthErrorCode | undefined {
    if (this.#enabled && name === rootName) return 'auth-management-invalid';
    if (!this.#users.delete(name)) return 'user-not-found';
    this.#backend.setValue(userPrefix + this.#userNumbers.release(name), undefined);
    this.#merged.delete(name);
    this.#changed();
    this.observer?.userChanged(name);
    return undefined;
  }

  #userChangePassword(name: string, passwordHash: string): AuthErrorCode | undefined {
    const user = this.#users.get(name);
    if (user === undefined) return 'user-not-found';
    this.#putUser({ ...user, passwordHash: user.noPassword ? '' : passwordHash });
    this.#changed();
    this.observer?.userChanged(name);
    return undefined;
  }

  #userGrantRole(name: string, role: string): AuthErrorCode | undefined {
    const user = this.#users.get(name);
    if (user === undefined) return 'user-not-found';
    if (role !== rootName && !this.#roles.has(role)) return 'role-not-found';
    if (user.roles.includes(role)) return undefined;
    this.#putUser({ ...user, roles: [...user.roles, role].toSorted(compareNames) });
    this.#changed();
    return undefined;
  }

  #userRevokeRole(name: string, role: string): AuthErrorCode | undefined {
    if (this.#enabled && name === rootName && role === rootName) return 'auth-management-invalid';
    const user = this.#users.get(name);
    if (user === undefined) return 'user-not-found';
    if (!user.roles.includes(role)) return 'role-not-granted';
    this.#putUser({ ...user, roles: user.roles.filter((held) => held !== role) });
    this.#changed();
    return undefined;
  }

  #roleAdd(name: string): AuthErrorCode | undefined {
    if (name === '') return 'role-name-empty';
    if (this.#roles.has(name)) return 'role-exists';
    this.#putRole({ name, permissions: [] });
    this.#changed();
    return undefined;
  }

  #roleDelete(name: string): AuthErrorCode | undefined {
    if (this.#enabled && name === rootName) return 'auth-management-invalid';
    if (!this.#roles.delete(name)) return 'role-not-found';
    this.#backend.setValue(rolePrefix + this.#roleNumbers.release(name), undefined);
    this.#workUnits += this.#users.size * costs.comparison;
    for (const user of this.#users.values()) {
      if (!user.roles.includes(name)) continue;
      this.#putUser({ ...user, roles: user.roles.filter((held) => held !== name) });
    }
    this.#changed();
    return undefined;
  }

  #roleGrantPermission(name: string, permission: Permission | undefined): AuthErrorCode | undefined {
    if (permission === undefined) return 'permission-not-given';
    // An empty key or an empty range is invalid.
    if (permission.key === '' || endOf(permission) <= permission.key) return 'auth-management-invalid';
    const role = this.#roles.get(name);
    if (role === undefined) return 'role-not-found';
    this.#putRole({ name, permissions: withPermission(role.permissions, permission) });
    this.#merged.clear();
    this.#changed();
    return undefined;
  }

  #roleRevokePermission(name: string, key: string, rangeEnd: string): AuthErrorCode | undefined {
    const role = this.#roles.get(name);
    if (role === undefined) return 'role-not-found';
    const kept = role.permissions.filter(
      (permission) => permission.key !== key || permission.rangeEnd !== rangeEnd,
    );
    if (kept.length === role.permissions.length) return 'permission-not-granted';
    this.#putRole({ name, permissions: kept });
    this.#merged.clear();
    this.#changed();
    return undefined;
  }

  #putUser(user: User): void {
    this.#users.set(user.name, user);
    this.#merged.delete(user.name);
    this.#save(userPrefix + this.#userNumbers.of(user.name), encodeUser(user));
  }

  #putRole(role: Role): void {
    this.#roles.set(role.name, role);
    this.#save(rolePrefix + this.#roleNumbers.of(role.name), encodeRole(role));
  }

  #save(name: string, value: Uint8Array): void {
    this.#workUnits += authValueCost(value);
    this.#backend.setValue(name, value);
  }

  #changed(): void {
    this.#revision++;
    this.#saveState();
    const root = this.#users.get(rootName);
    assert(
      !this.#enabled || root?.roles.includes(rootName) === true,
      'A3: root must have the root role while auth is enabled',
    );
  }

  #saveState(): void {
    this.#backend.setValue(
      authStateName,
      encodeAuthState({ revision: this.#revision, enabled: this.#enabled }),
    );
  }
}

const noToken: AuthResponse = { token: '' };
const everything: Permission = { type: permissionTypes.readWrite, key: '', rangeEnd: '\0' };

/**
 * Returns `permissions` with `added`. As in etcd, it replaces an entry with the same range only if that is
 * the first entry for its key. The same range can therefore appear twice, and revoking it removes both.
 */
function withPermission(permissions: readonly Permission[], added: Permission): Permission[] {
  const at = permissions.findIndex(({ key }) => key >= added.key);
  const found = permissions[at];
  if (found !== undefined && found.key === added.key && found.rangeEnd === added.rangeEnd) {
    return permissions.with(at, added);
  }
  return [...permissions, added].toSorted((a, b) => (a.key < b.key ? -1 : a.key > b.key ? 1 : 0));
}

/** Compares names as Go does, by their UTF-8 bytes. */
function compareNames(a: string, b: string): number {
  return compareBytes(encodeUtf8(a), encodeUtf8(b));
}
