import { enforceLabel, type Policy } from '../../api/pod-security/policy.ts';
import type { ApiObject } from '../../api/types/meta.ts';

/** A PodSecurityConfiguration. */
export interface PodSecurityOptions {
  /** The policy for namespaces without Pod Security labels. */
  readonly defaults: Policy;
  /** Whether the file names `privileged` as the default `enforce` level, and does not just omit it. */
  readonly allowsPrivileged?: boolean;
  /** Pods that match any of these are not checked. */
  readonly exemptions: {
    readonly usernames: readonly string[];
    readonly runtimeClasses: readonly string[];
    readonly namespaces: readonly string[];
  };
}

/** Reports whether a real cluster enforces `baseline` in a namespace, because nothing else sets its level. */
export function defaultsToBaseline(
  { metadata }: ApiObject,
  options: PodSecurityOptions | undefined,
): boolean {
  if (metadata.name === 'kube-system' || metadata.labels?.[enforceLabel] !== undefined) return false;
  if (options === undefined) return true;
  return (
    options.defaults.enforce.level === 'privileged' &&
    options.allowsPrivileged !== true &&
    !options.exemptions.namespaces.includes(metadata.name)
  );
}
