import type { ApiObject, LabelSelector } from './meta.ts';

/** rbac.authorization.k8s.io/v1 PolicyRule: verbs on resources, or verbs on paths. */
export interface PolicyRule {
  readonly verbs: readonly string[];
  readonly apiGroups?: readonly string[];
  /** Resources such as `pods` or `pods/log`. `*` matches any resource, also before the slash. */
  readonly resources?: readonly string[];
  /** If empty, any name matches. */
  readonly resourceNames?: readonly string[];
  readonly nonResourceURLs?: readonly string[];
}

export interface ClusterRole extends ApiObject {
  readonly rules?: readonly PolicyRule[];
  /** If set, `rules` is the union of the rules of all ClusterRoles that match any selector. */
  readonly aggregationRule?: { readonly clusterRoleSelectors?: readonly LabelSelector[] };
}
