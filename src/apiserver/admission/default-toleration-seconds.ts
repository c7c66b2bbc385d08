import type { Toleration } from '../../api/types/node.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { AdmissionContext, AdmissionPlugin } from './plugin.ts';
import { isAbout } from './requests.ts';

const byDefault = { notReady: 300, unreachable: 300 };

/**
 * Adds tolerations for the not-ready and unreachable taints (five minutes by default) to pods that have none.
 * The eviction delay is then visible in the pod's spec.
 */
export function defaultTolerationSeconds({
  toleratedSeconds: { notReady, unreachable } = byDefault,
}: AdmissionContext): AdmissionPlugin {
  const taints = [
    ['node.kubernetes.io/not-ready', notReady],
    ['node.kubernetes.io/unreachable', unreachable],
  ] as const;
  return {
    // Handle updates too, because an update from the original manifest would remove the tolerations.
    handles: (request) => request.operation !== 'DELETE' && isAbout(request, '', 'pods'),
    mutate: ({ object }) => withTolerations(object as Pod, taints),
  };
}

function withTolerations(pod: Pod, taints: readonly (readonly [key: string, seconds: number])[]): Pod {
  const tolerations = pod.spec.tolerations ?? [];
  const missing = taints
    .filter(([key]) => !tolerations.some((toleration) => tolerates(toleration, key)))
    .map(([key, tolerationSeconds]): Toleration => ({
      key,
      operator: 'Exists',
      effect: 'NoExecute',
      tolerationSeconds,
    }));
  if (missing.length === 0) return pod;
  return { ...pod, spec: { ...pod.spec, tolerations: [...tolerations, ...missing] } } as Pod;
}

function tolerates({ key = '', effect }: Toleration, taint: string): boolean {
  return (key === '' || key === taint) && (effect === undefined || effect === 'NoExecute');
}
