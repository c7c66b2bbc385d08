import { join } from 'node:path';

import type { TargetHost } from '../engine/fault-target.ts';
import { must } from '../../src/base/assert.ts';
import { memberIdOf } from '../../src/etcd/membership/cluster.ts';
import type { Address } from '../../src/platform/network.ts';
import type { Platform } from '../../src/platform/platform.ts';
import { freePorts } from '../../src/host/ports.ts';
import { ClientHost } from './client-host.ts';
import { MemberProcess } from './member-process.ts';
import { recognizePeer } from './peer-greeting.ts';
import type { LiveCluster } from './live-cluster.ts';
import type { RealMember } from './real-member.ts';
import { Relay, type PathPair } from './relay.ts';
import { RelayPath } from './relay-path.ts';
import { StoreView } from './store-view.ts';
import { RealTimeTarget } from './real-time-target.ts';

const token = 'drydock-sim';
const loopback = '127.0.0.1';

export interface RelayedClusterOptions {
  readonly seed: number;
  readonly members: number;
  readonly command: readonly string[];
  /** Extra flags for every member, in addition to its name and addresses. */
  readonly flags: readonly string[];
  readonly folder: string;
  readonly onLog: (line: string) => void;
  readonly onEnded: (member: string, how: string) => void;
}

/**
 * Runs store members as local processes named `server-1` and so on. Every connection between members, and
 * from each actor, goes through a relay, so it can be cut, slowed or reset in each direction.
 */
export class RelayedCluster extends RealTimeTarget<RelayPath> implements LiveCluster {
  readonly members: readonly MemberProcess[];
  readonly agents: readonly TargetHost[] = [];
  readonly store: LiveCluster['store'];
  readonly view: StoreView;
  readonly #addresses: readonly Address[];
  readonly #relays: Relay[];
  readonly #actors: ClientHost[] = [];

  private constructor(
    platform: Platform,
    options: RelayedClusterOptions,
    addresses: readonly Address[],
    flagsOf: readonly (readonly string[])[],
    relays: Relay[],
  ) {
    const { seed, command, folder, onLog, onEnded } = options;
    super(seed);
    this.#addresses = addresses;
    this.#relays = relays;
    this.members = addresses.map((clientAddress, i) => {
      const name = nameOf(i);
      return new MemberProcess(platform, {
        name,
        id: memberIdOf(token, name, [urlOf(relays[i]!.address)]),
        command,
        flags: [...flagsOf[i]!, ...options.flags],
        clientAddress,
        folder,
        hits: this.hits,
        onLog: (line) => onLog(`${(this.now / 1000).toFixed(3)} ${name} ${line}`),
        onEnded: (how) => onEnded(name, how),
      });
    });
    this.view = new StoreView(this.members);
    this.store = {
      hosts: this.members,
      leader: () => this.view.leader(),
      followers: () => this.view.followers(),
    };
  }

  /** Opens the relays between members, without starting the members. */
  static async prepare(platform: Platform, options: RelayedClusterOptions): Promise<RelayedCluster> {
    const ports = await freePorts(options.members * 2);
    const clients = ports.slice(0, options.members).map(addressAt);
    const peers = ports.slice(options.members).map(addressAt);
    let cluster: RelayedCluster | undefined;
    const relays: Relay[] = [];
    for (const [i, peer] of peers.entries()) {
      relays.push(await Relay.open(peer, () => recognizePeer(must(cluster).#pathsTo(i))));
    }
    const initialCluster = relays.map(({ address }, i) => `${nameOf(i)}=${urlOf(address)}`).join(',');
    const flagsOf = peers.map((peer, i) =>
      Object.entries({
        name: nameOf(i),
        'data-dir': join(options.folder, nameOf(i)),
        'listen-client-urls': urlOf(clients[i]!),
        'advertise-client-urls': urlOf(clients[i]!),
        'listen-peer-urls': urlOf(peer),
        'initial-advertise-peer-urls': urlOf(relays[i]!.address),
        'initial-cluster': initialCluster,
        'initial-cluster-token': token,
      }).flatMap(([flag, value]) => [`--${flag}`, value]),
    );
    cluster = new RelayedCluster(platform, options, clients, flagsOf, relays);
    return cluster;
  }

  start(): Promise<void> {
    for (const member of this.members) member.start();
    return Promise.resolve();
  }

  apiClient(): undefined {
    return undefined;
  }

  get servers(): readonly TargetHost[] {
    return this.members;
  }

  get hosts(): readonly TargetHost[] {
    return [...this.members, ...this.#actors];
  }

  /** Returns a member's client address without a relay. */
  directAddress(member: RealMember): Address {
    return this.#addresses[this.members.findIndex((one) => one === member)]!;
  }

  /** Adds a client and returns the addresses at which it reaches the members, in member order. */
  async addActor(name: string): Promise<readonly Address[]> {
    const actor = new ClientHost(name);
    this.#actors.push(actor);
    const addresses: Address[] = [];
    for (const [i, member] of this.members.entries()) {
      const paths: PathPair = { there: this.path(actor, member), back: this.path(member, actor) };
      const relay = await Relay.open(this.#addresses[i]!, () => () => paths);
      this.#relays.push(relay);
      addresses.push(relay.address);
    }
    return addresses;
  }

  /** Kills all members at once, and resolves when they have exited. */
  async close(): Promise<void> {
    this.endTimers();
    for (const relay of this.#relays) relay.close();
    await Promise.all(this.members.map((member) => member.close()));
  }

  protected override makePath(from: TargetHost, to: TargetHost): RelayPath {
    return new RelayPath(this.random.stream(`network/${from.name}->${to.name}`), this.hits);
  }

  /** Returns the paths to and from a member, keyed by the ID of the member that dials. */
  #pathsTo(index: number): ReadonlyMap<string, PathPair> {
    const target = this.members[index]!;
    const others = this.members.filter((member) => member !== target);
    return new Map(
      others.map((from) => [from.id, { there: this.path(from, target), back: this.path(target, from) }]),
    );
  }
}

function nameOf(index: number): string {
  return `server-${index + 1}`;
}

function addressAt(port: number): Address {
  return { host: loopback, port };
}

function urlOf({ host, port }: Address): string {
  return `http://${host}:${port}`;
}
