import { tolerates } from '../../api/nodes/toleration.ts';
import type { Taint, Toleration } from '../../api/types/node.ts';
import { notReadyTaint, unreachableTaint } from './node-health.ts';

/** The toleration that the DefaultTolerationSeconds admission plugin adds. */
export const defaultTolerationSeconds = 300;

/**
 * Returns how long a pod may stay on a node with these taints: 0 means evict now, and undefined means
 * indefinitely. Every NoExecute taint must be tolerated, and the shortest toleration applies (tainteviction's
 * getMinTolerationTime).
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
    const matching = tolerations.filter((toleration) => tolerates(toleration, taint));
    const isNodeHealthTaint = taint.key === notReadyTaint || taint.key === unreachableTaint;
    if (matching.length === 0) {
      if (!isNodeHealthTaint) return 0;
      shortest = Math.min(shortest ?? Infinity, defaultMillis);
    }
    for (const { tolerationSeconds } of matching) {
      if (tolerationSeconds === undefined) continue;
      const isDefault = isNodeHealthTaint && tolerationSeconds === defaultTolerationSeconds;
      const millis = isDefault ? defaultMillis : Math.max(0, tolerationSeconds * 1000);
      shortest = Math.min(shortest ?? Infinity, millis);
    }
  }
  return shortest;
}
