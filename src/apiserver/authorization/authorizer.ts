import type { PolicyRule } from '../../api/types/rbac.ts';
import type { FieldRequirement } from '../../api/meta/selector.ts';
import type { User } from '../authentication/user.ts';

/** One authorization mode. */
export interface Authorizer {
  /** False while a cache that it decides from is not filled. Defaults to true. */
  readonly isLoaded?: boolean;
  authorize(attributes: Attributes): Verdict | Promise<Verdict>;
  /** Lists what the user may do in a namespace, if the authorizer can enumerate that. */
  rulesFor?(user: User, namespace: string): RulesOfUser;
}

export interface RulesOfUser {
  readonly rules: readonly PolicyRule[];
  /** Whether more may be allowed than the rules list. */
  readonly incomplete: boolean;
  /** The evaluation error, or '' if there was none. */
  readonly error: string;
}

/** The action to authorize, like Kubernetes' authorizer.Attributes. */
export type Attributes = ResourceAttributes | PathAttributes;

export interface ResourceAttributes {
  readonly type: 'resource';
  readonly user: User;
  /**
   * An API verb such as `get` or `deletecollection`, or a virtual one: `impersonate`, `bind`, `escalate` or
   * `use`.
   */
  readonly verb: string;
  readonly group: string;
  readonly version: string;
  readonly resource: string;
  /** Empty for the resource itself. */
  readonly subresource: string;
  /** Empty for cluster scope or all namespaces. */
  readonly namespace: string;
  /** Empty if the request is not for a specific object. */
  readonly name: string;
  /** The valid field requirements of a list, watch or deletecollection. */
  readonly fieldSelector?: readonly FieldRequirement[];
}

export interface PathAttributes {
  readonly type: 'path';
  readonly user: User;
  /** The HTTP method in lower case. */
  readonly verb: string;
  readonly path: string;
}

export interface Verdict {
  readonly decision: 'allow' | 'deny' | 'no-opinion';
  readonly reason: string;
}

/** Joins errors as apimachinery's aggregate does. Returns '' if there are none. */
export function aggregate(errors: readonly string[]): string {
  const [first = '', ...more] = new Set(errors);
  return more.length === 0 ? first : `[${[first, ...more].join(', ')}]`;
}
