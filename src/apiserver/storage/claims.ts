import type { Key } from '../../etcd/client/client.ts';
import type { ApiObject } from '../../api/types/meta.ts';

export interface Claim {
  readonly key: Key;
  /** JSON that tells what the key is for. */
  readonly value: unknown;
}

/** Keys an object owns besides its own (a cluster IP): taken and freed in the transaction that writes it. */
export interface Claims {
  readonly take?: readonly Claim[];
  /** Written whoever had them. */
  readonly set?: readonly Claim[];
  readonly free?: readonly Key[];
  /** Other objects that change with this one, or it is not written. */
  readonly change?: readonly Change[];
}

/** A new state of an object, made of the one that had that revision. */
export interface Change {
  readonly key: Key;
  readonly revision: number;
  readonly value: Uint8Array;
}

/** What a resource does beyond its strategy, where it takes the cluster and not only the object to know. */
export interface RegistryHooks {
  /** Completes a valid object with what must be unique in the cluster, and names the keys it owns. */
  allocate?(
    object: ApiObject,
    old: ApiObject | undefined,
  ): Promise<{ readonly object: ApiObject; readonly claims: Claims }>;
  /** The keys a deleted object gives back. */
  release?(object: ApiObject): Claims;
}
