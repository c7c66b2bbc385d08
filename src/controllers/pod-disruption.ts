import { isPodTerminal } from '../api/pods/state.ts';
import { isApiError } from '../api/meta/status.ts';
import { formatTime } from '../api/formats/time.ts';
import type { Pod } from '../api/types/pod.ts';
import { pods } from '../client/resources.ts';
import type { ControllerContext } from './controller.ts';

export interface Disruption {
  /** For the condition DisruptionTarget, by which a Job's failure policy tells it from the pod's own fault (KEP-3329). */
  readonly cause?: { readonly reason: string; readonly message: string };
  /** No kubelet will tell its end: it is called Failed, for whoever holds it by a finalizer, and gets no grace. */
  readonly isForced?: boolean;
}

/** Deletes a pod that has done nothing wrong, and says so in its status first. Nothing happens to a namesake, or to what is gone. */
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
