/**
 * Decides which hosts are suspect (docs/design/suspicion.md). Every time is an age on the monotonic clock of the
 * server that measured it, so wrong wall clocks do not matter.
 */

import type { PeerContact } from '../server/store.ts';

/** A host that has sent nothing for this long may be about to become silent. */
export const lateMillis = 1000;
export const nodeSilenceMillis = 1750;
/** It is longer than a node's, so that a scheduler that takes over already avoids the lost host's node. */
const serverSilenceMillis = 2000;
/** How long heartbeats must be steady to end a node's first, second, third and later suspicion in a row. */
const holdsMillis = [1000, 4000, 16_000, 60_000] as const;

/** The last thing that one server received from a node's agent. */
export interface Contact {
  readonly ageMillis: number;
  /** Whether the agent has stopped on purpose or sends no heartbeats, so that its silence means nothing. */
  readonly isExempt: boolean;
}

/** What one server knows about a node. */
export interface NodeEvidence {
  readonly name: string;
  readonly isReady: boolean;
  /** For how long the node has been suspect. Undefined if it is not. */
  readonly suspectMillis: number | undefined;
  /** The number of suspicions that closely preceded the current one. */
  readonly repeats: number;
  readonly contact: Contact | undefined;
  /** For how long heartbeats had arrived without a silence when the last one did. */
  readonly steadyMillis: number;
  /** The age of the Lease renewal before the last one, or Infinity. The last one may be older than it looks. */
  readonly renewedMillis: number;
}

/** Reports whether a server is in contact with a majority of the voters, of which it is one. */
export function hasQuorum(peers: readonly PeerContact[]): boolean {
  return isMost(1 + respondingServers(peers).length, 1 + peers.length);
}

export function respondingServers(peers: readonly PeerContact[]): readonly PeerContact[] {
  return peers.filter(({ silentMillis }) => silentMillis < lateMillis);
}

export function lostServers(peers: readonly PeerContact[]): readonly PeerContact[] {
  return peers.filter(
    ({ silentMillis, isStalled = false }) => isStalled || silentMillis >= serverSilenceMillis,
  );
}

/** Returns the nodes that become suspect. `reports` has the contacts of every other responding server. */
export function nodesToSuspect(
  nodes: readonly NodeEvidence[],
  reports: readonly ReadonlyMap<string, Contact>[],
): readonly string[] {
  if (areMostInDoubt(nodes, reports)) return [];
  return nodes
    .filter((node) => isUnheard(node) && silenceOf(node, reports) >= nodeSilenceMillis)
    .map(({ name }) => name);
}

/** Returns the nodes that are no longer suspect. The evidence of any one server is sufficient. */
export function nodesToClear(nodes: readonly NodeEvidence[]): readonly string[] {
  // A node that merely flaps must not keep a lost one from becoming suspect.
  const levelMax = areMostInDoubt(nodes, []) ? 0 : holdsMillis.length - 1;
  return nodes
    .filter(({ suspectMillis, repeats, contact, steadyMillis, renewedMillis }) => {
      if (suspectMillis === undefined) return false;
      const { ageMillis = Infinity, isExempt = false } = contact ?? {};
      if (isExempt && ageMillis < suspectMillis + nodeSilenceMillis) return true;
      const holdMillis = holdsMillis[Math.min(repeats, levelMax)]!;
      if (suspectMillis < holdMillis) return false;
      if (ageMillis < lateMillis) return steadyMillis >= holdMillis;
      return renewedMillis < Math.min(ageMillis, suspectMillis);
    })
    .map(({ name }) => name);
}

/** Reports whether this server has lost most nodes at once, for which its own network is the likelier cause. */
export function areMostSilent(nodes: readonly NodeEvidence[]): boolean {
  const ready = nodes.filter(({ isReady }) => isReady);
  const silent = ready.filter((node) => isUnheard(node) && silenceOf(node, []) > 0);
  return isMost(silent.length, ready.length);
}

/** Reports whether a node could become suspect, by the evidence of this server alone. */
export function isUnheard({ isReady, suspectMillis, contact }: NodeEvidence): boolean {
  return isReady && suspectMillis === undefined && (contact?.ageMillis ?? Infinity) >= nodeSilenceMillis;
}

/** Late nodes count, because nodes that fell silent together do not reach the limit in the same instant. */
function areMostInDoubt(
  nodes: readonly NodeEvidence[],
  reports: readonly ReadonlyMap<string, Contact>[],
): boolean {
  const ready = nodes.filter(({ isReady }) => isReady);
  const doubted = ready.filter(
    (node) => node.suspectMillis !== undefined || silenceOf(node, reports) >= lateMillis,
  );
  return isMost(doubted.length, ready.length);
}

/** Returns for how long no server has received a heartbeat, or 0 if none is expected. */
function silenceOf(node: NodeEvidence, reports: readonly ReadonlyMap<string, Contact>[]): number {
  const contacts = [node.contact, ...reports.map((report) => report.get(node.name))].filter(
    (contact) => contact !== undefined,
  );
  const newestMillis = Math.min(...contacts.map(({ ageMillis }) => ageMillis));
  // The announcement of a planned stop may have reached only some servers.
  const isExempt = contacts.some((each) => each.isExempt && each.ageMillis < newestMillis + lateMillis);
  return contacts.length === 0 || isExempt || node.renewedMillis < newestMillis ? 0 : newestMillis;
}

function isMost(count: number, total: number): boolean {
  return 2 * count > total;
}
