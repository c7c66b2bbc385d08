import type { ApiObject, LabelSelector } from './meta.ts';

/** rbac.authorization.k8s.io/v1 PolicyRule: verbs on resources, or verbs on paths. */
export interface PolicyRule {
  readonly verbs: readonly string[];
  readonly apiGroups?: readonly string[];
  /** `pods`, `pods/log`; a star stands for any, also for the part before the slash. */
  readonly resources?: readonly string[];
  /** None = any name. */
  readonly resourceNames?: readonly string[];
  readonly nonResourceURLs?: readonly string[];
}

export interface ClusterRole extends ApiObject {
  readonly rules?: readonly PolicyRule[];
  /** Its rules are those of the roles that any of these selects. */
  readonly aggregationRule?: { readonly clusterRoleSelectors?: readonly LabelSelector[] };
}
