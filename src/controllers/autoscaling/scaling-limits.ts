import { defineLimit } from '../../base/limits.ts';
import { defaultBehavior } from '../../api/autoscaling/behavior.ts';
import type { HorizontalPodAutoscaler, ScalingPolicy, ScalingRules } from '../../api/types/autoscaling.ts';

/** Limits how far and how fast an autoscaler follows its metrics. */

/** kube-controller-manager's `--horizontal-pod-autoscaler-downscale-stabilization`. */
export const downWindowSecondsDefault = defineLimit('controllers.scale-down-seconds', 300, [1, 10]);

/**
 * An autoscaler's recent recommendations and changes, by the local monotonic clock. A new leader starts with
 * none.
 */
export interface ScalingHistory {
  readonly recommendations: readonly { readonly replicas: number; readonly atMillis: number }[];
  /** Changes to the replica count. `by` is positive for a scale-up. */
  readonly changes: readonly { readonly by: number; readonly atMillis: number }[];
}

export interface ScalingLimits {
  /**
   * Without `spec.behavior`, Kubernetes keeps older rules for scaling up: it follows the highest recommendation of the
   * window, and each step goes at most to twice the count or to 4.
   */
  readonly hasBehavior: boolean;
  readonly up: Required<Omit<ScalingRules, 'tolerance'>>;
  readonly down: Required<Omit<ScalingRules, 'tolerance'>>;
}

/**
 * Returns the autoscaler's scaling rules, with the defaults described in `kubectl explain hpa.spec.behavior`.
 */
export function limitsOf({ spec }: HorizontalPodAutoscaler): ScalingLimits {
  const { scaleUp, scaleDown } = defaultBehavior(spec.behavior ?? {});
  const windowed = {
    stabilizationWindowSeconds: downWindowSecondsDefault.value,
    ...(scaleDown as ScalingRules),
  };
  return {
    hasBehavior: spec.behavior !== undefined,
    up: scaleUp as ScalingLimits['up'],
    down: windowed as ScalingLimits['down'],
  };
}

/** The reason and message of a condition. */
export interface Reason {
  readonly reason: string;
  readonly message: string;
}

export interface LimitedReplicas {
  readonly replicas: number;
  readonly stabilized: Reason;
  readonly limited: Reason & { readonly isLimited: boolean };
}

/**
 * Limits `desired` to what was recommended throughout the stabilization window, and to the rate that each
 * policy allows over its period.
 */
export function limitReplicas(
  { hasBehavior, up, down }: ScalingLimits,
  { recommendations, changes }: ScalingHistory,
  {
    current,
    desired,
    min,
    max,
    nowMillis,
  }: Readonly<Record<'current' | 'desired' | 'min' | 'max' | 'nowMillis', number>>,
): LimitedReplicas {
  const within = (seconds: number): readonly number[] =>
    recommendations
      .filter(({ atMillis }) => atMillis > nowMillis - seconds * 1000)
      .map((each) => each.replicas);
  const lowest = Math.min(desired, ...within(up.stabilizationWindowSeconds));
  const highest = Math.max(desired, ...within(down.stabilizationWindowSeconds));
  const recommended = hasBehavior ? Math.min(highest, Math.max(lowest, current)) : highest;
  const stabilized =
    recommended === desired
      ? { reason: 'ReadyForNewScale', message: 'recommended size matches current size' }
      : desired > recommended
        ? stabilizationReason('ScaleUpStabilized', 'lower', 'lowest')
        : stabilizationReason('ScaleDownStabilized', 'higher', 'highest');
  const changed = (sign: 1 | -1, periodSeconds: number): number =>
    changes
      .filter(({ by, atMillis }) => by * sign > 0 && atMillis > nowMillis - periodSeconds * 1000)
      .reduce((sum, { by }) => sum + by, 0);
  /** The replica count at the start of the policy's period. */
  const replicasAtPeriodStart = ({ periodSeconds }: ScalingPolicy): number =>
    current - changed(1, periodSeconds) - changed(-1, periodSeconds);
  if (recommended > current) {
    const proposals = up.policies.map((policy) =>
      policy.type === 'Pods'
        ? replicasAtPeriodStart(policy) + policy.value
        : Math.ceil(replicasAtPeriodStart(policy) * (1 + policy.value / 100)),
    );
    const fastest = up.selectPolicy === 'Min' ? Math.min(...proposals) : Math.max(...proposals);
    const policyLimit = up.selectPolicy === 'Disabled' ? current : Math.max(current, fastest);
    const limit = hasBehavior ? policyLimit : Math.max(2 * current, 4);
    if (recommended > Math.min(max, limit)) {
      const limited =
        max > limit
          ? rateLimitReason('ScaleUpLimit', 'increasing')
          : boundReason('TooManyReplicas', 'more', 'maximum');
      return { replicas: Math.min(max, limit), stabilized, limited: { ...limited, isLimited: true } };
    }
  }
  if (recommended < current) {
    const proposals = down.policies.map((policy) =>
      policy.type === 'Pods'
        ? replicasAtPeriodStart(policy) - policy.value
        : Math.trunc(replicasAtPeriodStart(policy) * (1 - policy.value / 100)),
    );
    const fastest = down.selectPolicy === 'Min' ? Math.max(...proposals) : Math.min(...proposals);
    const limit = down.selectPolicy === 'Disabled' ? current : Math.min(current, fastest);
    if (recommended < Math.max(min, limit)) {
      const limited =
        min < limit
          ? rateLimitReason('ScaleDownLimit', 'decreasing')
          : boundReason('TooFewReplicas', 'less', 'minimum');
      return { replicas: Math.max(min, limit), stabilized, limited: { ...limited, isLimited: true } };
    }
  }
  const message = 'the desired count is within the acceptable range';
  return {
    replicas: recommended,
    stabilized,
    limited: { reason: 'DesiredWithinRange', message, isLimited: false },
  };
}

/** Returns the history with this evaluation added, and without entries that are too old for any rule. */
export function updateHistory(
  { up, down }: ScalingLimits,
  { recommendations, changes }: ScalingHistory,
  {
    current,
    desired,
    replicas,
    nowMillis,
  }: Readonly<Record<'current' | 'desired' | 'replicas' | 'nowMillis', number>>,
): ScalingHistory {
  const windowSeconds = Math.max(up.stabilizationWindowSeconds, down.stabilizationWindowSeconds);
  const periodSeconds = Math.max(
    0,
    ...[...up.policies, ...down.policies].map((policy) => policy.periodSeconds),
  );
  const since =
    (seconds: number) =>
    ({ atMillis }: { readonly atMillis: number }): boolean =>
      atMillis > nowMillis - seconds * 1000;
  const by = replicas - current;
  return {
    recommendations: [
      ...recommendations.filter(since(windowSeconds)),
      { replicas: desired, atMillis: nowMillis },
    ],
    changes: [...changes.filter(since(periodSeconds)), ...(by === 0 ? [] : [{ by, atMillis: nowMillis }])],
  };
}

function stabilizationReason(reason: string, compared: string, applied: string): Reason {
  const message = `recent recommendations were ${compared} than current one, applying the ${applied} recent recommendation`;
  return { reason, message };
}

function rateLimitReason(reason: string, direction: string): Reason {
  return { reason, message: `the desired replica count is ${direction} faster than the maximum scale rate` };
}

function boundReason(reason: string, compared: string, bound: string): Reason {
  return { reason, message: `the desired replica count is ${compared} than the ${bound} replica count` };
}
