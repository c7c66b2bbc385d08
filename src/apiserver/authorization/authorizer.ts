import type { PolicyRule } from '../../api/types/rbac.ts';
import type { FieldRequirement } from '../../api/meta/selector.ts';
import type { User } from '../authentication/user.ts';

/** One way to judge. */
export interface Authorizer {
  authorize(attributes: Attributes): Verdict | Promise<Verdict>;
  /** Everything that it allows to somebody in a namespace, where it can tell. */
  rulesFor?(user: User, namespace: string): RulesOfUser;
}

export interface RulesOfUser {
  readonly rules: readonly PolicyRule[];
  /** Whether more may be allowed than the rules say. */
  readonly incomplete: boolean;
  /** Why; '' = nothing went wrong. */
  readonly error: string;
}

/** What is asked for (authorizer.Attributes). */
export type Attributes = ResourceAttributes | PathAttributes;

export interface ResourceAttributes {
  readonly type: 'resource';
  readonly user: User;
  /** `get list watch create update patch delete deletecollection`, and virtual ones: `impersonate`, `bind`, `escalate`, `use`. */
  readonly verb: string;
  readonly group: string;
  readonly version: string;
  readonly resource: string;
  /** '' = the resource itself. */
  readonly subresource: string;
  /** '' = cluster scope, or all namespaces. */
  readonly namespace: string;
  /** '' = none in particular. */
  readonly name: string;
  /** What a list, a watch or a deletecollection is narrowed to, as far as it can be understood. */
  readonly fieldSelector?: readonly FieldRequirement[];
}

export interface PathAttributes {
  readonly type: 'path';
  readonly user: User;
  /** The method in lower case. */
  readonly verb: string;
  readonly path: string;
}

export interface Verdict {
  readonly decision: 'allow' | 'deny' | 'no-opinion';
  readonly reason: string;
}

/** Several errors as one (apimachinery's aggregate); '' = none. */
export function aggregate(errors: readonly string[]): string {
  const [first = '', ...more] = new Set(errors);
  return more.length === 0 ? first : `[${[first, ...more].join(', ')}]`;
}
