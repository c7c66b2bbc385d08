import type { KeyRange } from '../types.ts';

/** etcd's permission types. As in etcd, other values are stored but allow nothing. */
export const permissionTypes = { read: 0, write: 1, readWrite: 2 } as const;

/** A role's access to a range of keys. */
export interface Permission extends KeyRange {
  readonly type: number;
  readonly rangeEnd: string;
}

export interface Role {
  readonly name: string;
  /** Ordered by key, and then by when they were granted. */
  readonly permissions: readonly Permission[];
}

export interface User {
  readonly name: string;
  /**
   * The bcrypt hash in text form. Empty for a user without a password, who can authenticate only by
   * certificate.
   */
  readonly passwordHash: string;
  readonly noPassword: boolean;
  /** Role names in UTF-8 byte order. The role `root` can be granted without having been added. */
  readonly roles: readonly string[];
}

/** The name of the user and of the role that have all permissions. */
export const rootName = 'root';

/** The expected auth errors. etcd/errors.ts maps them to etcd's messages and gRPC codes. */
export type AuthErrorCode =
  | 'root-user-not-found'
  | 'root-role-not-granted'
  | 'user-exists'
  | 'user-name-empty'
  | 'user-not-found'
  | 'role-exists'
  | 'role-name-empty'
  | 'role-not-found'
  | 'role-not-granted'
  | 'permission-not-given'
  | 'permission-not-granted'
  | 'permission-denied'
  | 'authentication-failed'
  | 'password-for-no-password-user'
  | 'auth-not-enabled'
  | 'auth-revision-old'
  | 'auth-token-invalid'
  | 'auth-management-invalid';
