import { isPodTerminal } from '../api/pods/state.ts';
import { isApiError } from '../api/meta/status.ts';
import { formatTime } from '../api/formats/time.ts';
import type { Pod } from '../api/types/pod.ts';
import { pods } from '../client/resources.ts';
import type { ControllerContext } from './controller.ts';

export interface Disruption {
  /**
   * Sets the DisruptionTarget condition, by which a Job's failure policy recognizes a disruption (KEP-3329).
   */
  readonly cause?: { readonly reason: string; readonly message: string };
  /**
   * Marks the pod Failed, so that the owners of its finalizers can count it, and deletes it without a grace
   * period. Use it for pods whose kubelet is gone.
   */
  readonly isForced?: boolean;
}

/**
 * Records a disruption in a pod's status and then deletes it. Does nothing if the pod is gone or was
 * replaced.
 */
export async function disruptPod(
  { client, platform }: ControllerContext,
  pod: Pod,
  { cause, isForced = false }: Disruption,
): Promise<void> {
  const { name, namespace = '', uid } = pod.metadata;
  const lastTransitionTime = formatTime(platform.clock.wallMillis());
  const status = {
    ...(isForced && { phase: 'Failed' }),
    ...(cause !== undefined && {
      conditions: [{ type: 'DisruptionTarget', status: 'True', ...cause, lastTransitionTime }],
    }),
  };
  const resource = client.resource(pods);
  try {
    if (!isPodTerminal(pod)) {
      await resource.patch(
        name,
        { metadata: { uid }, status },
        { namespace, type: 'strategic', subresource: 'status' },
      );
    }
    await resource.delete(name, { namespace, uid, ...(isForced && { gracePeriodSeconds: 0 }) });
  } catch (error) {
    if (!isApiError(error, 'NotFound') && !isApiError(error, 'Conflict')) throw error;
  }
}
