import { compareStrings } from '../../base/order.ts';

/** Parses a Kubernetes version name such as `v2` or `v1beta1`. Returns undefined for other names. */
function partsOf(version: string): readonly [major: number, stability: number, minor: number] | undefined {
  const match = /^v([1-9]\d*)(?:(alpha|beta)([1-9]\d*))?$/.exec(version);
  if (match === null) return undefined;
  const stability = { alpha: 0, beta: 1 }[match[2] ?? ''] ?? 2;
  return [Number(match[1]), stability, Number(match[3] ?? 0)];
}

/** Orders versions by priority: v10, v2, v1, v3beta1, v1alpha1, then all others by name. */
export function compareVersions(a: string, b: string): number {
  const [x, y] = [partsOf(a), partsOf(b)];
  if (x === undefined || y === undefined) {
    if (x === undefined && y === undefined) return compareStrings(a, b);
    return x === undefined ? 1 : -1;
  }
  return y[1] - x[1] || y[0] - x[0] || y[2] - x[2];
}
