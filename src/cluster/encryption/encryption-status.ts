/** The requests and responses of `drydock secrets-encrypt`. */

export const encryptionPath = '/drydock/secrets-encryption';
export const enablePath = `${encryptionPath}/enable`;
export const rotatePath = `${encryptionPath}/rotate-keys`;

/** The name under which Secrets without encryption are counted, as in an EncryptionConfiguration. */
export const unencrypted = 'identity';

/** The field names appear in `drydock secrets-encrypt status --json`. */
export interface EncryptionStatus {
  readonly enabled: boolean;
  /** `purging`: all Secrets have the active key, but a server's files still hold their earlier values. */
  readonly stage: 'disabled' | 'rewriting' | 'purging' | 'complete';
  /** The first key is the active one. Names have the form `PROVIDER:NAME`. */
  readonly keys: readonly { readonly name: string; readonly created: string }[];
  /** The number of Secrets that are stored with each key. */
  readonly secrets: Readonly<Record<string, number>>;
  readonly servers: readonly {
    readonly name: string;
    /** Whether the server's files hold no Secret that is unencrypted or has a retired key. */
    readonly purged: boolean;
    readonly problem?: string;
  }[];
}
