import type { ApiObject, ObjectMeta } from './meta.ts';

/** resource.k8s.io/v1, as far as drydock's own parts read it. */

export interface ResourceClaim extends ApiObject {
  readonly spec: Readonly<Record<string, unknown>>;
  readonly status?: {
    readonly allocation?: unknown;
    /** Who may use it now. */
    readonly reservedFor?: readonly {
      readonly apiGroup?: string;
      readonly resource: string;
      readonly name: string;
      readonly uid: string;
    }[];
  };
}

export interface ResourceClaimTemplate extends ApiObject {
  readonly spec: { readonly metadata?: Partial<ObjectMeta>; readonly spec: ResourceClaim['spec'] };
}
