import type { Resource } from '../../api/meta/resource.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import type { CompanionWrites } from '../registry/companion-writes.ts';
import type { DeleteOptions } from '../requests/delete-options.ts';
import type { WriteOptions } from '../requests/write-options.ts';

export interface AdmissionRequest extends WriteOptions {
  readonly operation: 'CREATE' | 'UPDATE' | 'DELETE' | 'CONNECT';
  readonly resource: Resource;
  /**
   * The resource that the client requested, if `resource` is an equivalent version that a webhook or policy
   * matched.
   */
  readonly requested?: Resource;
  /** Empty for the object itself. */
  readonly subresource: string;
  /** Undefined for cluster-scoped kinds. */
  readonly namespace: string | undefined;
  /** The name used in errors. It is the generateName prefix if the client sent no name. */
  readonly name: string;
  /** The new object. Undefined for DELETE. */
  readonly object: ApiObject | undefined;
  /** The existing object. Undefined for CREATE. */
  readonly old: ApiObject | undefined;
  /** The options of a DELETE. */
  readonly deletion?: DeleteOptions;
  /** Collects changes to write in the same transaction as the object. Undefined if no object is written. */
  readonly companions?: CompanionWrites | undefined;
}

export interface ObjectRequest extends AdmissionRequest {
  readonly object: ApiObject;
  readonly round: MutationRound;
}

/**
 * The reinvocation state of mutating admission. If a webhook or policy changes the object, all built-in
 * plugins run a second time, as do the webhooks and policies with `reinvocationPolicy: IfNeeded`.
 */
export interface MutationRound {
  readonly isRepeated: boolean;
  /** Set by a plugin to request the second round. */
  isWanted: boolean;
  /** The webhooks and policies that have run and want to be reinvoked after later changes. */
  readonly reinvocable: Set<string>;
  /** The subset of `reinvocable` that has not seen all changes. */
  readonly due: Set<string>;
  /** The object after the first round. */
  readonly seen: ApiObject | undefined;
}

/**
 * The admission chain as a registry sees it. Both methods reject with ApiError if a plugin denies the
 * request.
 */
export interface AdmissionChain {
  /** Returns the object as changed by the mutating plugins. */
  mutate(request: Omit<ObjectRequest, 'round'>): Promise<ApiObject>;
  validate(request: AdmissionRequest): Promise<void>;
}
