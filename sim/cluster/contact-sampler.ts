import { failoverConfigMap } from '../../src/api/nodes/failover-settings.ts';
import { configMaps } from '../../src/client/resources.ts';
import type { Host } from '../engine/host.ts';
import type { World } from '../engine/world.ts';
import type { ClusterState } from './cluster-state.ts';
import type { Cluster } from './cluster.ts';
import type { Contact, Contacts } from './contacts.ts';
import { hostFault } from './health-sampler.ts';

/** A longer stop does not count as a planned restart. */
const restartMillisMax = 20_000;

export function isSuspicionOff(state: ClusterState): boolean {
  return (
    state.get(configMaps, failoverConfigMap.namespace, failoverConfigMap.name)?.data?.['suspicion'] === 'off'
  );
}

/** Classifies the hosts of a cluster as contacts.ts describes. */
export class ContactSampler {
  readonly #world: World;
  readonly #cluster: Cluster;
  readonly #previous = new Map<Host, { readonly contact: Contact; readonly epoch: number }>();

  constructor(world: World, cluster: Cluster) {
    this.#world = world;
    this.#cluster = cluster;
  }

  sample(state: ClusterState, timing: Contacts['timing']): Contacts {
    const { servers, agents, store } = this.#cluster;
    const present = servers.filter((server) => server.isUp && !this.#isSilent(server, servers));
    const ofServers = this.#classify(servers, (server) => this.#ofServer(server, present));
    const sound = servers.filter(({ name }) => ofServers.get(name) === 'sound');
    const peers = present.length > 0 ? present : servers;
    return {
      servers: ofServers,
      podPaths: new Map(this.#faultyPodPaths(agents)),
      working: new Set(agents.filter((agent) => this.#works(agent)).map(({ name }) => name)),
      agents: this.#classify(agents, (agent) => this.#ofAgent(agent, peers, sound)),
      suspects: !isSuspicionOff(state),
      timing,
      isSilentNow: (agent) => this.#isSilent(this.#world.host(agent), peers),
      leader: store.leader()?.name,
    };
  }

  *#faultyPodPaths(agents: readonly Host[]): Iterable<[string, 'blocked' | 'impaired']> {
    const world = this.#world;
    for (const from of agents) {
      for (const to of agents.filter((other) => other !== from)) {
        const key = `${from.name} ${to.name}`;
        if (!to.hasPower || world.path(from, to).isBlocked || world.path(to, from).isBlocked)
          yield [key, 'blocked'];
        else if (to.pausedUntilMillis > world.now || !this.#isLinked(from, to)) yield [key, 'impaired'];
      }
    }
  }

  #classify(hosts: readonly Host[], contactOf: (host: Host) => Contact): ReadonlyMap<string, Contact> {
    for (const host of hosts) this.#previous.set(host, { contact: contactOf(host), epoch: host.epoch });
    return new Map(hosts.map((host) => [host.name, this.#previous.get(host)!.contact]));
  }

  #ofServer(server: Host, present: readonly Host[]): Contact {
    if (!present.includes(server)) return 'silent';
    const senders = present.filter((other) => !this.#world.path(other, server).isBlocked);
    if (2 * senders.length <= this.#cluster.servers.length) return 'cut-off';
    return this.#works(server) && present.every((other) => this.#isLinked(server, other))
      ? 'sound'
      : 'impaired';
  }

  #ofAgent(agent: Host, peers: readonly Host[], sound: readonly Host[]): Contact {
    const { contact = 'sound' } = this.#previous.get(agent) ?? {};
    const isRestarting = this.#world.now < (agent.stoppedAtMillis ?? -Infinity) + restartMillisMax;
    const hasExcuse = isRestarting && agent.hasPower;
    if (hasExcuse && (contact === 'sound' || contact === 'excused')) return 'excused';
    if (this.#isSilent(agent, peers)) return 'silent';
    if (!this.#works(agent)) return 'impaired';
    if (peers.every((server) => this.#isLinked(agent, server))) return 'sound';
    return sound.some((server) => this.#isLinked(agent, server)) ? 'audible' : 'impaired';
  }

  #works(host: Host): boolean {
    const { epoch, contact } = this.#previous.get(host) ?? {};
    const isSteady = epoch === host.epoch || contact === 'excused';
    return (
      host.isUp &&
      isSteady &&
      host.stoppedAtMillis === undefined &&
      hostFault(host, this.#world.now) === undefined
    );
  }

  #isSilent(host: Host, servers: readonly Host[]): boolean {
    if (!host.hasPower || host.pausedUntilMillis > this.#world.now) return true;
    const others = servers.filter((server) => server !== host);
    return others.length > 0 && others.every((server) => this.#world.path(host, server).isBlocked);
  }

  #isLinked(a: Host, b: Host): boolean {
    return !this.#world.path(a, b).isFaulty && !this.#world.path(b, a).isFaulty;
  }
}
