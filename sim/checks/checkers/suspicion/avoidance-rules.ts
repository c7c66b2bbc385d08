import { isNodeReady } from '../../../../src/api/nodes/node-state.ts';
import type { Node } from '../../../../src/api/types/node.ts';
import { nodes } from '../../../../src/client/resources.ts';
import {
  hostPrefixOf,
  parseIpAddress,
  parseIpPrefix,
  prefixContains,
} from '../../../../src/linux/command-values.ts';
import type { ProxyRule } from '../../../../src/proxy/proxy-rule.ts';
import type { ClusterState } from '../../../cluster/cluster-state.ts';
import type { Contacts } from '../../../cluster/contacts.ts';
import type { Checker, FactType, Observation, Violation } from '../../../cluster/observations.ts';

/** A node is silent after four rounds of 500 ms, and a probe is lost after two more. The rest is for the proxy's sync. */
const avoidMillis = 5000;
/** The longest avoidance ends after 24 rounds without a loss, which take 12 s. The rest is as above. */
const restoreMillis = 15_000;
/** After this time without faults, an agent has read the setting and has had a response from every node. */
const calmMillis = 7000;

/** Compares the endpoints that each proxy avoids, and the connections that it resets, with the hosts' links. */
export class AvoidanceRules implements Checker {
  readonly name = 'avoidance-rules';
  readonly factTypes: readonly FactType[] = ['health-sampled', 'proxy-changed', 'connections-reset'];
  exercised = false;
  readonly #rules = new Map<string, Map<string, ProxyRule>>();
  readonly #pathsThatFailed = new Set<string>();

  observe(fact: Observation, state: ClusterState): Violation | undefined {
    const [message] = this.#problems(fact, state);
    return message === undefined ? undefined : { checker: this.name, atMillis: fact.atMillis, message };
  }

  *#problems(fact: Observation, state: ClusterState): Iterable<string> {
    if (fact.type === 'proxy-changed') {
      const { node, change } = fact;
      if (typeof change === 'string') this.#rules.set(node, new Map());
      else {
        for (const key of change.removed) this.#rules.get(node)?.delete(key);
        for (const rule of change.set) this.#rules.get(node)?.set(rule.key, rule);
      }
    } else if (fact.type === 'connections-reset') {
      const reason = this.#objectToReset(fact.node, fact.podIp, state, fact.atMillis);
      if (reason !== undefined) yield `${fact.node} reset its connections to ${fact.podIp}, but ${reason}`;
    } else if (fact.type === 'health-sampled' && fact.contacts !== undefined) {
      for (const path of fact.contacts.podPaths.keys()) this.#pathsThatFailed.add(path);
      for (const [client, rules] of this.#rules) {
        for (const rule of rules.values()) {
          yield* this.#needlessAvoidances(client, rule, state, fact.atMillis);
          if (fact.contacts.podPaths.size > 0 && !fact.health.isPerturbed)
            yield* missingAvoidances(client, rule, state, fact.atMillis);
        }
      }
    }
  }

  *#needlessAvoidances(
    client: string,
    rule: ProxyRule,
    state: ClusterState,
    nowMillis: number,
  ): Iterable<string> {
    const hasHeld = (holds: (one: Contacts) => boolean): boolean =>
      state.contacts.heldMillis(nowMillis, (one) => one.working.has(client) && holds(one)) > restoreMillis;
    for (const name of nodeNamesOf(rule.avoidedIps ?? [], state)) {
      this.exercised = true;
      const path = `${client} ${name}`;
      if (!this.#pathsThatFailed.has(path) || hasHeld(({ podPaths }) => !podPaths.has(path)))
        yield `${client} avoids ${name}, which it can reach`;
      if (hasHeld((one) => !one.suspects && canWatch(client, one)))
        yield `${client} avoids ${name}, but suspicion is off`;
    }
  }

  #objectToReset(client: string, podIp: string, state: ClusterState, nowMillis: number): string | undefined {
    const [name] = nodeNamesOf([podIp], state);
    const node = state.list(nodes).find(({ metadata }) => metadata.name === name);
    if (node === undefined) return undefined;
    // The agent's cache may be behind, so any retained version counts.
    if (state.history.track<Node>(node.metadata.uid)?.every(({ object }) => isNodeReady(object)))
      return `${name} is Ready`;
    const rules = [...(this.#rules.get(client)?.values() ?? [])];
    if (
      rules.some(({ endpoints, avoidedIps = [] }) =>
        [...endpoints.map(({ ip }) => ip), ...avoidedIps].some((ip) => ip === podIp),
      )
    )
      return 'the pod is not withdrawn';
    const reaches = (one: Contacts): boolean =>
      one.working.has(client) && !one.podPaths.has(`${client} ${name}`);
    return state.contacts.heldMillis(nowMillis, reaches) > avoidMillis ? `it can reach ${name}` : undefined;
  }
}

function* missingAvoidances(
  client: string,
  rule: ProxyRule,
  state: ClusterState,
  nowMillis: number,
): Iterable<string> {
  const { contacts } = state;
  const routed = nodeNamesOf(
    rule.endpoints.map(({ ip }) => ip),
    state,
  );
  const heldMillis = (name: string, path: 'blocked' | undefined): number =>
    contacts.heldMillis(
      nowMillis,
      (one) => one.suspects && one.working.has(client) && one.podPaths.get(`${client} ${name}`) === path,
    );
  const isCalm = (one: Contacts): boolean =>
    one.suspects && one.podPaths.size === 0 && [...one.agents.keys()].every((name) => canWatch(name, one));
  for (const name of routed) {
    const blockedMillis = heldMillis(name, 'blocked');
    if (
      blockedMillis >= avoidMillis &&
      contacts.heldMillis(nowMillis - blockedMillis - 1, isCalm) >= calmMillis &&
      routed.some((other) => other === client || heldMillis(other, undefined) > restoreMillis)
    )
      yield `${client} still routes the Service ${rule.service} to ${name}, which it cannot reach`;
  }
}

function canWatch(agent: string, { agents, servers }: Contacts): boolean {
  return agents.get(agent) === 'sound' && [...servers.values()].every((one) => one === 'sound');
}

function nodeNamesOf(podIps: readonly string[], state: ClusterState): readonly string[] {
  const addresses = podIps.flatMap((ip) => parseIpAddress(ip) ?? []).map(hostPrefixOf);
  if (addresses.length === 0) return [];
  return state.list(nodes).flatMap(({ metadata, spec }) => {
    const podCidr = parseIpPrefix(spec.podCIDR);
    return podCidr !== undefined && addresses.some((one) => prefixContains(podCidr, one))
      ? [metadata.name]
      : [];
  });
}
