import type { Policy } from '../../api/pod-security/policy.ts';

/** A PodSecurityConfiguration. */
export interface PodSecurityOptions {
  /** The policy for namespaces without Pod Security labels. */
  readonly defaults: Policy;
  /** Pods that match any of these are not checked. */
  readonly exemptions: {
    readonly usernames: readonly string[];
    readonly runtimeClasses: readonly string[];
    readonly namespaces: readonly string[];
  };
}
