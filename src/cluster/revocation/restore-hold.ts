/**
 * A cluster that is restored on an empty host lacks the revocations since its snapshot, but its agents still have them.
 * Until the agents have returned their lists, the API servers and the new kubelets reject all earlier credentials. An
 * agent can only exchange its list. Deleting the Nodes of lost agents ends the wait for them.
 */

import { mapOf } from '../../api/formats/json.ts';
import type { ObjectMeta } from '../../api/types/meta.ts';
import { agentIdAnnotation } from '../../controllers/nodes/node-ownership.ts';
import type { Store } from '../../mvcc/store.ts';
import { prefixEnd } from '../../mvcc/types.ts';
import type { Credential } from '../../platform/network.ts';
import { serverAgentId } from '../settings.ts';
import { parseObject } from './revocation-list.ts';
import { storeHold } from './stored-revocations.ts';

const nodesPrefix = '/registry/minions/';

/** One list is not enough, because a node does not receive its own revocation. */
export const listsAwaitedMax = 2;

export const heldMessage =
  'the cluster was restored, and accepts no earlier certificate or token until its agents have returned the latest ' +
  "revocations: start the agents, or delete the Nodes of lost ones with the restored server's kubeconfig";

/** Starts the hold in a store that is being restored, if it has an agent that can end it. */
export function beginRestoreHold(store: Store, nowMillis: number): void {
  // The time of issue of a credential has whole seconds.
  const restoredAtMillis = Math.floor(nowMillis / 1000) * 1000;
  const nodes = store.range({ key: nodesPrefix, rangeEnd: prefixEnd(nodesPrefix) });
  const hasAgent =
    nodes.ok &&
    nodes.value.kvs.some(({ value }) =>
      isEarlierAgent(mapOf(parseObject(value)['metadata']), restoredAtMillis),
    );
  if (hasAgent) storeHold(store, restoredAtMillis);
}

/** The agent inside a server does not count, because it is lost or stopped together with that server. */
export function isEarlierAgent(
  { name = '', annotations, creationTimestamp }: Partial<ObjectMeta>,
  restoredAtMillis: number,
): boolean {
  const id = annotations?.[agentIdAnnotation];
  return (
    id !== undefined && id !== serverAgentId(name) && Date.parse(creationTimestamp ?? '') < restoredAtMillis
  );
}

/** `restoredAtMillis` is undefined unless there is a hold. A server's own components may have no time of issue. */
export function isHeld(
  { issuedAtMillis = Infinity }: Credential,
  restoredAtMillis: number | undefined,
): boolean {
  return restoredAtMillis !== undefined && issuedAtMillis < restoredAtMillis;
}
