import type { Pod } from '../../api/types/pod.ts';

/** What the kubelet needs from the enforcer of NetworkPolicies, so that they hold from a pod's first packet. */
export interface PodNetworkPolicies {
  /** Reports the addresses of a pod's sandbox, which the API may lack. They are empty once it has none. */
  track(pod: Pod, ips: readonly string[]): void;
  /**
   * Resolves with undefined once the policies of a tracked pod are in force, or after some seconds with the reason why
   * they are not. `isNew` is set if the sandbox has had no container yet.
   */
  enforce(pod: Pod, isNew: boolean): Promise<string | undefined>;
}
