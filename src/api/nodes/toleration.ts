import { equalJson } from '../formats/json.ts';
import type { Taint, Toleration } from '../types/node.ts';

/** Whether one toleration covers a taint (component-helpers' `ToleratesTaint`). */
export function tolerates(toleration: Toleration, taint: Taint): boolean {
  // Absent and empty mean the same: every effect, every key.
  if ((toleration.effect ?? '') !== '' && toleration.effect !== taint.effect) return false;
  if ((toleration.key ?? '') !== '' && toleration.key !== taint.key) return false;
  if (toleration.operator === 'Exists') return true;
  // Without a key only `Exists` says what is meant.
  return (toleration.key ?? '') !== '' && (toleration.value ?? '') === (taint.value ?? '');
}

/** Whether any of `tolerations` covers the taint. */
export function isTolerated(taint: Taint, tolerations: readonly Toleration[]): boolean {
  for (const toleration of tolerations) if (tolerates(toleration, taint)) return true;
  return false;
}

/** Whether a taint of the node keeps pods away that tolerate no more than this. */
export function isRepelled(tolerations: readonly Toleration[], taints: readonly Taint[]): boolean {
  for (const taint of taints) {
    if (taint.effect !== 'PreferNoSchedule' && !isTolerated(taint, tolerations)) return true;
  }
  return false;
}

/** Each is compared with each: more than this stay as they are. */
const comparedMax = 1_000;

/** Without those that another one covers; of equal ones the first stays (MergeTolerations). */
export function withoutNeedless(all: readonly Toleration[]): readonly Toleration[] {
  if (all.length > comparedMax) return all;
  const kept: Toleration[] = [];
  for (const [index, one] of all.entries()) {
    const isNeedless =
      kept.some((other) => equalJson(other, one) || covers(other, one)) ||
      all.slice(index + 1).some((other) => covers(other, one) && !equalJson(other, one));
    if (!isNeedless) kept.push(one);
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
