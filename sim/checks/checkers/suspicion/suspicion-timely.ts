import { isNodeReady, isNodeSuspect } from '../../../../src/api/nodes/node-state.ts';
import type { Node } from '../../../../src/api/types/node.ts';
import { endpoints, leases, nodes, pods, services } from '../../../../src/client/resources.ts';
import type { ClusterModel } from '../../../cluster/cluster-model.ts';
import type { ClusterState } from '../../../cluster/cluster-state.ts';
import type { Contact, Contacts } from '../../../cluster/contacts.ts';
import type { Checker, FactType, Observation, Violation } from '../../../cluster/observations.ts';
import { leaseRoles } from '../../../cluster/roles.ts';
import { secondsText } from '../../../engine/core/seconds-text.ts';
import { mayWithdraw } from '../cluster/endpoint-rules.ts';

/** The deadline applies to a loss after this time without faults, so that no component is backing off. */
const calmMillis = 5000;
const avoidMillis = 4000;
/** An election can take several rounds, so the deadline is also at least this long after its end. */
const afterElectionMillis = 2500;
/** A node that was suspected repeatedly may stay suspect for longer. `no-stalls` has the deadline for it. */
const restoreMillis = 20_000;

export class SuspicionTimely implements Checker {
  readonly name = 'suspicion-timely';
  readonly factTypes: readonly FactType[] = ['health-sampled'];
  exercised = false;

  observe(fact: Observation, state: ClusterState): Violation | undefined {
    if (fact.type !== 'health-sampled' || fact.contacts?.suspects !== true) return undefined;
    const { contacts: now, atMillis, model, health } = fact;
    const { contacts } = state;
    const sameMillis = contacts.heldMillis(
      atMillis,
      (one) => one.suspects && contactsOf(one).join() === contactsOf(now).join(),
    );
    const isDue = isCalm(now)
      ? sameMillis >= restoreMillis
      : isPlainLoss(now) &&
        sameMillis >= avoidMillis &&
        contacts.heldMillis(atMillis - sameMillis - 1, isCalm) >= calmMillis &&
        contacts.heldMillis(
          atMillis,
          ({ leader = '' }) => leader === now.leader && now.servers.get(leader) === 'sound',
        ) >= afterElectionMillis;
    if (!isDue || health.isPerturbed) return undefined;
    this.exercised ||= !isCalm(now);
    const [problem] = [
      ...serverProblems(now, state),
      ...state.list(nodes).flatMap((node) => [...nodeProblems(node, now, state, model, atMillis)]),
    ];
    const message = `${problem}, ${secondsText(sameMillis)} after the last host ${isCalm(now) ? 'returned' : 'fell silent'}`;
    return problem === undefined ? undefined : { checker: this.name, atMillis, message };
  }
}

function contactsOf({ agents, servers }: Contacts): readonly Contact[] {
  return [...agents.values(), ...servers.values()];
}

function isCalm(sample: Contacts): boolean {
  return contactsOf(sample).every((one) => one === 'sound');
}

function isPlainLoss(sample: Contacts): boolean {
  return contactsOf(sample).every((one) => one === 'sound' || one === 'silent');
}

function* serverProblems({ servers }: Contacts, state: ClusterState): Iterable<string> {
  const sound = [...servers.values()].filter((one) => one === 'sound').length;
  const listed = state.get(endpoints, 'default', 'kubernetes')?.subsets?.[0]?.addresses?.length ?? 0;
  if (listed !== sound) yield `the Service kubernetes has ${listed} endpoints for ${sound} servers`;
  for (const lease of leaseRoles.values()) {
    const [holder = ''] = state.get(leases, 'kube-system', lease)?.spec.holderIdentity?.split('_') ?? [];
    if (servers.get(holder) === 'silent') yield `${holder} still holds the Lease ${lease}`;
  }
}

function* nodeProblems(
  node: Node,
  { agents }: Contacts,
  state: ClusterState,
  model: ClusterModel,
  nowMillis: number,
): Iterable<string> {
  const { name, uid } = node.metadata;
  if (![...agents.values()].includes('silent') && isNodeSuspect(node)) {
    const marks = state.history.track<Node>(uid)!.map(({ object }) => isNodeSuspect(object));
    if (marks.slice(marks.indexOf(true)).every(Boolean)) yield `${name} is still suspect`;
  }
  const ready = state.list(nodes).filter(isNodeReady);
  const usable = ready
    .filter((one) => agents.get(one.metadata.name) === 'sound' && !isNodeSuspect(one))
    .map(({ metadata }) => metadata.name);
  if (agents.get(name) !== 'silent' || !isNodeReady(node) || 2 * usable.length < agents.size) return;
  if (!isNodeSuspect(node)) yield `${name} is not suspect`;
  // After a quick restart of their server, no controllers run until its previous Lease has expired.
  const lease = state.get(leases, 'kube-system', 'kube-controller-manager');
  const renewal = lease && state.history.track(lease.metadata.uid)?.at(-1);
  if (renewal !== undefined && renewal.atMillis < nowMillis - avoidMillis - calmMillis) return;
  const podsByIp = new Map(state.list(pods).map((pod) => [pod.status?.podIP, pod]));
  for (const service of state.list(services)) {
    const { clusterIP = '', ports = [], selector } = service.spec;
    for (const client of selector === undefined ? [] : usable) {
      const rule = model.serviceRulesOf(client).find(clusterIP, ports[0]?.port ?? 0);
      const routed = (rule?.endpoints ?? []).flatMap(({ ip }) => podsByIp.get(ip) ?? []);
      if (
        routed.some((pod) => pod.spec.nodeName === name && mayWithdraw(service, pod)) &&
        routed.some(({ spec }) => usable.includes(spec.nodeName!))
      )
        yield `${client} still routes the Service ${service.metadata.name} to ${name}`;
    }
  }
}
