import { formatTime } from '../../api/formats/time.ts';
import { isApiError } from '../../api/meta/status.ts';
import { suspectConditionType } from '../../api/nodes/node-state.ts';
import type { Node } from '../../api/types/node.ts';
import type { ApiClient } from '../../client/api-client.ts';
import type { EventRecorder } from '../../client/event-recorder.ts';
import { nodes } from '../../client/resources.ts';
import type { Platform } from '../../platform/platform.ts';

const suspect = {
  type: suspectConditionType,
  status: 'True',
  reason: 'HostSilent',
  message: "the node's heartbeats have stopped, so Services and the scheduler avoid it until they are steady",
} as const;

/** Adds or removes a node's condition, unless the Node has changed. Rejects with ApiError or NetworkError. */
export async function writeSuspicion(
  { clock, logger }: Platform,
  { client, recorder }: { readonly client: ApiClient; readonly recorder: EventRecorder },
  node: Node,
  isSuspect: boolean,
): Promise<void> {
  const now = formatTime(clock.wallMillis());
  const conditions = (node.status?.conditions ?? []).filter(({ type }) => type !== suspect.type);
  // Scripts expect Ready to be the last condition.
  if (isSuspect) conditions.unshift({ ...suspect, lastHeartbeatTime: now, lastTransitionTime: now });
  try {
    await client.resource(nodes).updateStatus({ ...node, status: { ...node.status, conditions } });
  } catch (error) {
    // The next pass decides again.
    if (isApiError(error, 'Conflict') || isApiError(error, 'NotFound')) return;
    throw error;
  }
  logger.info(isSuspect ? 'node is suspect' : 'node is no longer suspect', { node: node.metadata.name });
  if (isSuspect) recorder.record(node, 'Warning', 'NodeSuspect', suspect.message);
  else
    recorder.record(node, 'Normal', 'NodeNoLongerSuspect', 'Services and the scheduler use the node again');
}
