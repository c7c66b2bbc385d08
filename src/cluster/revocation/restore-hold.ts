/**
 * A cluster that is restored on an empty host lacks the revocations since its snapshot, but its agents still have them.
 * Until one of those agents has returned its list, the API servers reject the earlier certificates of users and servers.
 * Deleting the Nodes of all earlier agents ends the hold too, because no list can arrive then.
 */

import { mapOf } from '../../api/formats/json.ts';
import type { ObjectMeta } from '../../api/types/meta.ts';
import { nodeUser } from '../../apiserver/authentication/well-known-users.ts';
import { emptyBytes, encodeUtf8 } from '../../base/bytes.ts';
import { agentIdAnnotation } from '../../controllers/nodes/node-ownership.ts';
import type { Store } from '../../mvcc/store.ts';
import { prefixEnd } from '../../mvcc/types.ts';
import type { Credential } from '../../platform/network.ts';
import { serverAgentId } from '../settings.ts';
import { emptyList, parseObject } from './revocation-list.ts';
import { revocationsKey } from './stored-revocations.ts';

const nodesPrefix = '/registry/minions/';

export const heldMessage =
  'the cluster was restored, and accepts no earlier certificate until an agent has returned the latest revocations: ' +
  "start an agent, or delete the Nodes of all lost agents with the restored server's kubeconfig";

/** Starts the hold in a store that is being restored, if it has an agent that can end it. */
export function beginRestoreHold(store: Store, nowMillis: number): void {
  const read = (range: Parameters<Store['range']>[0]) => {
    const result = store.range(range);
    return result.ok ? result.value.kvs : [];
  };
  // The time of issue of a certificate has whole seconds.
  const restoredAtMillis = Math.floor(nowMillis / 1000) * 1000;
  const hasAgent = read({ key: nodesPrefix, rangeEnd: prefixEnd(nodesPrefix) }).some(({ value }) =>
    isEarlierAgent(mapOf(parseObject(value)['metadata']), restoredAtMillis),
  );
  if (!hasAgent) return;
  const stored = parseObject(read({ key: revocationsKey })[0]?.value ?? emptyBytes);
  const value = JSON.stringify({ list: emptyList, removals: [], ...stored, restoredAtMillis });
  store.put({ key: revocationsKey, value: encodeUtf8(value) });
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

export function isEarlierCertificate(
  { serial, issuedAtMillis = 0 }: Credential,
  restoredAtMillis: number,
): boolean {
  return serial !== undefined && issuedAtMillis < restoredAtMillis;
}

/** An agent needs its certificates to start and to return its list, so they are never held. */
export function isOfNode({ user, holder = user }: Credential): boolean {
  return holder.startsWith(nodeUser(''));
}
