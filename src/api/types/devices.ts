import type { ApiObject, ObjectMeta } from './meta.ts';

/** The resource.k8s.io/v1 kinds, limited to the fields that drydock's components use. */

export interface ResourceClaim extends ApiObject {
  readonly spec: Readonly<Record<string, unknown>>;
  readonly status?: {
    readonly allocation?: unknown;
    /** The consumers that may currently use the claim. */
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
