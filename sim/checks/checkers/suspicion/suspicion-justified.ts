import { isNodeReady, isNodeSuspect } from '../../../../src/api/nodes/node-state.ts';
import type { Node } from '../../../../src/api/types/node.ts';
import { nodes } from '../../../../src/client/resources.ts';
import { isKind } from '../../../cluster/cluster-state.ts';
import { isSuspicionOff } from '../../../cluster/contact-sampler.ts';
import type { Contact, Contacts } from '../../../cluster/contacts.ts';
import { WorkloadChecker, type Problem, type Write } from '../workloads/workload-checker.ts';

/** The least time from a fault to a suspicion. The silence counts from the last heartbeat before the fault. */
const silenceMillisMin = 1000;
/** How long after a fault a connection may still be retransmitting or reconnecting. */
const recoveryMillis = 4000;
/** A server must have noticed a silence, or that it is cut off, after this time. */
const noticeMillis = 2500;
const suspicionsPerMinuteMax = 4;

export class SuspicionJustified extends WorkloadChecker {
  readonly name = 'suspicion-justified';
  /** When each node was suspected in the last minute, by its UID. */
  readonly #recent = new Map<string, readonly number[]>();

  protected check(write: Write): Problem {
    const { object, previous, request } = write;
    if (!isKind(object, nodes) || previous === undefined) return undefined;
    if (!isNodeSuspect(object) || isNodeSuspect(previous as Node)) return undefined;
    this.exercised = true;
    const { name, uid } = object.metadata;
    const earlier = this.#recent.get(uid)?.filter((millis) => millis > request.sentAtMillis - 60_000) ?? [];
    this.#recent.set(uid, [...earlier, request.sentAtMillis]);
    const reason =
      earlier.length >= suspicionsPerMinuteMax
        ? `it was already suspected ${earlier.length} times within a minute`
        : checkContacts(name, write);
    return reason && `suspected ${name}, but ${reason}`;
  }
}

function checkContacts(
  node: string,
  { request: { host, sentAtMillis, decidedAfterMillis }, state }: Write,
): Problem {
  const { contacts } = state;
  if (isSuspicionOff(state) && contacts.heldMillis(sentAtMillis, ({ suspects }) => !suspects) > noticeMillis)
    return 'suspicion is off';
  const has =
    (hosts: 'agents' | 'servers', name: string, ...some: Contact[]) =>
    (sample: Contacts) =>
      some.includes(sample[hosts].get(name) ?? 'impaired');
  // The server can be paused between its decision and its request.
  const heardMillis = contacts.heldMillis(
    sentAtMillis - silenceMillisMin,
    has('agents', node, 'sound', 'audible', 'excused'),
  );
  if (heardMillis > recoveryMillis + sentAtMillis - decidedAfterMillis)
    return contacts.at(sentAtMillis)!.agents.get(node) === 'excused'
      ? 'its agent was stopped on purpose'
      : 'it was not silent';
  if (contacts.heldMillis(decidedAfterMillis, has('servers', host, 'silent', 'cut-off')) > noticeMillis)
    return 'the server was itself cut off or stalled';
  const ready = state.list(nodes).filter(isNodeReady);
  const silentMillisOf = (name: string): number =>
    contacts.heldMillis(sentAtMillis, has('agents', name, 'silent'));
  // Nodes that fell silent together with this one count too, although their timeouts end one after another.
  const leastMillis = Math.max(silenceMillisMin, Math.min(noticeMillis, silentMillisOf(node) || Infinity));
  const silent = ready.filter(
    ({ metadata: { name } }) =>
      silentMillisOf(name) >= leastMillis && contacts.at(sentAtMillis)!.isSilentNow(name),
  );
  return 2 * silent.length > ready.length
    ? `${silent.length} of ${ready.length} nodes were silent`
    : undefined;
}
