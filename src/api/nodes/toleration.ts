import { equalJson } from '../formats/json.ts';
import type { Taint, Toleration } from '../types/node.ts';

/** Reports whether a toleration matches a taint (component-helpers' `ToleratesTaint`). */
export function tolerates(toleration: Toleration, taint: Taint): boolean {
  // An absent or empty effect or key matches any.
  if ((toleration.effect ?? '') !== '' && toleration.effect !== taint.effect) return false;
  if ((toleration.key ?? '') !== '' && toleration.key !== taint.key) return false;
  if (toleration.operator === 'Exists') return true;
  // An empty key is valid only with `Exists`.
  return (toleration.key ?? '') !== '' && (toleration.value ?? '') === (taint.value ?? '');
}

/** Reports whether any of `tolerations` matches the taint. */
export function isTolerated(taint: Taint, tolerations: readonly Toleration[]): boolean {
  for (const toleration of tolerations) if (tolerates(toleration, taint)) return true;
  return false;
}

/** Reports whether any NoSchedule or NoExecute taint is not tolerated. */
export function hasUntoleratedTaint(tolerations: readonly Toleration[], taints: readonly Taint[]): boolean {
  for (const taint of taints) {
    if (taint.effect !== 'PreferNoSchedule' && !isTolerated(taint, tolerations)) return true;
  }
  return false;
}

/** Deduplication is quadratic, so longer lists are returned unchanged. */
const comparedMax = 1_000;

/** Removes tolerations that another one covers, keeping the first of equal ones (`MergeTolerations`). */
export function mergeTolerations(all: readonly Toleration[]): readonly Toleration[] {
  if (all.length > comparedMax) return all;
  const kept: Toleration[] = [];
  for (const [index, one] of all.entries()) {
    const isRedundant =
      kept.some((other) => equalJson(other, one) || covers(other, one)) ||
      all.slice(index + 1).some((other) => covers(other, one) && !equalJson(other, one));
    if (!isRedundant) kept.push(one);
  }
  return kept;
}

function covers(wide: Toleration, narrow: Toleration): boolean {
  const { key, effect, operator = 'Equal', tolerationSeconds = Infinity } = wide;
  if (key !== narrow.key && (key !== undefined || operator !== 'Exists')) return false;
  if (effect !== undefined && effect !== narrow.effect) return false;
  if (effect === 'NoExecute' && (narrow.tolerationSeconds ?? Infinity) > tolerationSeconds) return false;
  return (
    operator === 'Exists' ||
    (operator === 'Equal' && narrow.operator === 'Equal' && narrow.value === wide.value)
  );
}
