import type { Permission } from './auth-types.ts';

/** A change to users, roles or permissions, as stored in the log. Passwords have already been hashed. */
export type AuthRequest =
  | { readonly type: 'enable' }
  | { readonly type: 'disable' }
  /**
   * The password has already been checked. `tokenPrefix` is 16 random letters, or empty if tokens are signed
   * and so need no replication.
   */
  | { readonly type: 'authenticate'; readonly name: string; readonly tokenPrefix: string }
  | {
      readonly type: 'user-add';
      readonly name: string;
      readonly passwordHash: string;
      readonly noPassword: boolean;
    }
  | { readonly type: 'user-delete'; readonly name: string }
  | { readonly type: 'user-change-password'; readonly name: string; readonly passwordHash: string }
  | { readonly type: 'user-grant-role'; readonly name: string; readonly role: string }
  | { readonly type: 'user-revoke-role'; readonly name: string; readonly role: string }
  | { readonly type: 'role-add'; readonly name: string }
  | { readonly type: 'role-delete'; readonly name: string }
  /** `permission` may be missing. As in etcd, that is rejected at apply time. */
  | {
      readonly type: 'role-grant-permission';
      readonly name: string;
      readonly permission: Permission | undefined;
    }
  | {
      readonly type: 'role-revoke-permission';
      readonly name: string;
      readonly key: string;
      readonly rangeEnd: string;
    };

/**
 * For 'authenticate', `token` is `<prefix>.<log index>`. It is empty for other requests, and if there is no
 * prefix.
 */
export interface AuthResponse {
  readonly token: string;
}
