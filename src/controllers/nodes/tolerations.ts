import { tolerates } from '../../api/nodes/toleration.ts';
import type { Taint, Toleration } from '../../api/types/node.ts';
import { notReadyTaint, unreachableTaint } from './node-health.ts';

/** The toleration that the DefaultTolerationSeconds admission plugin adds. */
export const defaultTolerationSeconds = 300;

/**
 * Returns how long a pod may stay on a node with these taints: 0 means evict now, and undefined means
 * indefinitely. Every NoExecute taint must be tolerated. Each uses the first toleration that matches it, and the
 * shortest of those applies (GetMatchingTolerations and getMinTolerationTime in Kubernetes).
 *
 * `defaultMillis` replaces the default toleration for node health taints, and also applies to pods without
 * one.
 */
export function minTolerationMillis(
  tolerations: readonly Toleration[],
  taints: readonly Taint[],
  defaultMillis: number,
): number | undefined {
  let shortest: number | undefined;
  for (const taint of taints) {
    if (taint.effect !== 'NoExecute') continue;
    const matching = tolerations.find((toleration) => tolerates(toleration, taint));
    const isNodeHealthTaint = taint.key === notReadyTaint || taint.key === unreachableTaint;
    if (matching === undefined && !isNodeHealthTaint) return 0;
    const seconds = matching === undefined ? defaultTolerationSeconds : matching.tolerationSeconds;
    if (seconds === undefined) continue;
    const isDefault = isNodeHealthTaint && seconds === defaultTolerationSeconds;
    shortest = Math.min(shortest ?? Infinity, isDefault ? defaultMillis : Math.max(0, seconds * 1000));
  }
  return shortest;
}
