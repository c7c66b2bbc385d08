/**
 * A cluster that is restored on an empty host lacks the revocations since its snapshot, but its agents still have them.
 * Until the agents have returned their lists, the API servers and the new kubelets reject all earlier credentials. An
 * agent can only exchange its list.
 *
 * Any agent may be revoked, and a node does not receive its own revocation. So no list can stand in for another:
 * - R1: The hold awaits every agent of the snapshot. Only the operator excuses one, by deleting or revoking its Node. A
 *   returned list does not, because it may be from before that agent was reinstated.
 * - R2: The list of a snapshot's only agent does not end the hold by itself.
 * - R3: The agents that joined after the snapshot are unknown, so they get `lateListsMillis` to return theirs.
 */

import { mapOf } from '../../api/formats/json.ts';
import type { ObjectMeta } from '../../api/types/meta.ts';
import { agentIdAnnotation } from '../../controllers/nodes/node-ownership.ts';
import type { Store } from '../../mvcc/store.ts';
import { prefixEnd } from '../../mvcc/types.ts';
import type { Failure } from '../../platform/lasting-errors.ts';
import type { Credential } from '../../platform/network.ts';
import { serverAgentId } from '../settings.ts';
import { findRevocation, parseObject, type RevocationList } from './revocation-list.ts';
import { storeHold, type Hold } from './stored-revocations.ts';

const nodesPrefix = '/registry/minions/';

/** Twice the interval at which a running agent polls, with a margin. */
const lateListsMillis = 10_000;
const listedNamesMax = 10;

export const heldMessage =
  'the cluster was restored, and accepts no earlier certificate or token until its agents have returned the latest ' +
  'revocations: start the agents, and run `drydock status` on the restored server, which names those that are missing';

/** Starts the hold in a store that is being restored, if it has an agent that can end it. */
export function beginRestoreHold(store: Store, nowMillis: number): void {
  // The time of issue of a credential has whole seconds.
  const restoredAtMillis = Math.floor(nowMillis / 1000) * 1000;
  const nodes = store.range({ key: nodesPrefix, rangeEnd: prefixEnd(nodesPrefix) });
  const agents = (nodes.ok ? nodes.value.kvs : []).filter(({ value }) =>
    isEarlierAgent(mapOf(parseObject(value)['metadata']), restoredAtMillis),
  );
  if (agents.length > 0)
    storeHold(store, { restoredAtMillis, ...(agents.length === 1 && { hasSoleAgent: true }) });
}

export interface HoldProgress {
  readonly hold: Hold;
  readonly nodes: readonly Partial<ObjectMeta>[];
  readonly list: RevocationList;
  /** The names of the nodes that have returned their list with an earlier certificate. */
  readonly returned: ReadonlySet<string>;
  /** For how long this server has accepted lists. */
  readonly waitedMillis: number;
}

/** Returns what the hold waits for, or undefined if it may end. */
export function findHoldCause({
  hold: { restoredAtMillis, hasSoleAgent },
  nodes,
  list,
  returned,
  waitedMillis,
}: HoldProgress): Pick<Failure, 'cause' | 'remedy'> | undefined {
  const isRevokedByOperator = (name: string): boolean => {
    const entry = findRevocation(list, { kind: 'node', name });
    return entry?.isBarred === true && entry.changedMillis >= restoredAtMillis;
  };
  const agents = nodes
    .filter((node) => isEarlierAgent(node, restoredAtMillis))
    .map(({ name = '' }) => name)
    .filter((name) => !isRevokedByOperator(name));
  if (agents.length === 0) return undefined;
  const rejected = 'earlier certificates and tokens are rejected';
  const stop = '`drydock certs revocations --stop-waiting`';
  const missing = agents.filter((name) => !returned.has(name));
  if (missing.length > 0) {
    const names = missing.slice(0, listedNamesMax).join(', ');
    const more = missing.length > listedNamesMax ? ` and ${missing.length - listedNamesMax} more` : '';
    return {
      cause: `${rejected} until these agents have returned their revocations: ${names}${more}`,
      remedy: `start them, and run \`kubectl delete node NAME\` for each lost or revoked one; or accept the loss of their revocations with ${stop}`,
    };
  }
  if (hasSoleAgent === true && returned.size < 2) {
    return {
      cause: `${rejected}, because only ${agents[0]} has returned its revocations, and a node does not know of its own`,
      remedy: `if you revoked it after the snapshot, run \`drydock certs revoke --node ${agents[0]}\`; otherwise run ${stop}`,
    };
  }
  if (waitedMillis >= lateListsMillis) return undefined;
  return {
    cause: `${rejected}, while agents that joined after the snapshot can return their revocations`,
    remedy: `wait for ${lateListsMillis / 1000} s`,
  };
}

/** The agent inside a server does not count, because it is lost or stopped together with that server. */
function isEarlierAgent(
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
