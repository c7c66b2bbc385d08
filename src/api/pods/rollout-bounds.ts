import { scaleIntOrPercent } from '../formats/int-or-percent.ts';
import type { Deployment } from '../types/apps.ts';

/** How far a rollout may temporarily go above and below the desired pod count. */
export interface Bounds {
  readonly maxSurge: number;
  readonly maxUnavailable: number;
}

export function boundsOf({ spec }: Deployment): Bounds {
  const { rollingUpdate, type = 'RollingUpdate' } = spec.strategy ?? {};
  const replicas = spec.replicas ?? 1;
  if (type === 'Recreate') return { maxSurge: 0, maxUnavailable: 0 };
  const maxSurge = scaleIntOrPercent(rollingUpdate?.maxSurge ?? '25%', replicas, Math.ceil);
  const maxUnavailable = scaleIntOrPercent(rollingUpdate?.maxUnavailable ?? '25%', replicas, Math.floor);
  // If rounding made both 0, the rollout could never progress.
  return {
    maxSurge,
    maxUnavailable: Math.min(maxSurge === 0 && maxUnavailable === 0 ? 1 : maxUnavailable, replicas),
  };
}
