import type { Lease } from '../../../src/api/types/coordination.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import type { LogLine } from '../../engine/core/logger.ts';
import type { Host } from '../../engine/host.ts';
import type { World } from '../../engine/world.ts';

/** A period in which a host or a part of the control plane did not work. */
export interface Downtime {
  readonly problem: string;
  readonly fromMillis: number;
  /** Unset if it lasted until the run ended. */
  untilMillis?: number;
}

export interface PartHealth {
  readonly name: string;
  readonly kind: 'store' | 'api' | 'lease' | 'host';
  /** When it first worked, or should have. */
  readonly startMillis: number;
  readonly downtimes: Downtime[];
}

/** The oldest downtimes of a part are dropped beyond this number. */
const downtimesMax = 200;
const leasesMax = 50;
/** A part of the control plane that has never worked is taken to be starting until this time. */
const startMillisMax = 15_000;
/** The API counts as failing for this long after a request has failed, because clients back off. */
const requestEffectMillis = 5000;
const alarmTexts = {
  nospace: 'NOSPACE alarm: it has reached its quota, and rejects writes',
  corrupt: "CORRUPT alarm: its members' data differs, and it rejects requests",
};

/** Records when the hosts and the parts of the control plane did not work. */
export class HealthLog {
  readonly parts = new Map<string, PartHealth>();
  readonly #world: World;
  readonly #cluster: Cluster;
  /** By Lease, the hosts on which drydock's own components lead, each with its epoch. */
  readonly #leaders = new Map<string, Map<Host, number>>();
  /** When the Leases of other programs expire. */
  readonly #expiries = new Map<string, number>();
  #request: { readonly problem: string; readonly atMillis: number } | undefined;
  readonly #hasApi: boolean;

  constructor(world: World, cluster: Cluster, hasApi: boolean) {
    this.#world = world;
    this.#cluster = cluster;
    this.#hasApi = hasApi;
  }

  /** A leader stops before its Lease expires, and a lean control plane stores no renewals, so this reads the log. */
  logged({ host: name, message, fields }: LogLine): void {
    if (message !== 'became the leader' && message !== 'stopped leading') return;
    const host = this.#cluster.servers.find((one) => one.name === name);
    if (host === undefined) return;
    const lease = String(fields['lease']);
    const leaders = this.#leaders.getOrInsertComputed(lease, () => new Map<Host, number>());
    if (message === 'became the leader') leaders.set(host, host.epoch);
    else leaders.delete(host);
  }

  leaseUpdated({ metadata: { name }, spec }: Lease): void {
    if (spec?.leaseDurationSeconds === undefined || spec.acquireTime === undefined) return;
    if (this.#expiries.size < leasesMax || this.#expiries.has(name))
      this.#expiries.set(name, spec.holderIdentity ? this.#world.now + 1000 * spec.leaseDurationSeconds : 0);
  }

  requestFailed(problem: string): void {
    // Requests fail until the store has elected its first leader.
    if (this.parts.has('store')) this.#request = { problem, atMillis: this.#world.now };
  }

  sample(): void {
    const { now } = this.#world;
    const { store, agents } = this.#cluster;
    const storeProblem = this.#storeProblem();
    this.#set('store', 'store', storeProblem);
    const request = now - (this.#request?.atMillis ?? 0) < requestEffectMillis ? this.#request : undefined;
    if (this.#hasApi)
      this.#set('api', 'API', storeProblem === undefined ? request?.problem : 'cannot write to the store');
    for (const lease of new Set([...this.#leaders.keys(), ...this.#expiries.keys()]))
      this.#set('lease', lease, this.#isHeld(lease) ? undefined : 'no live holder of the Lease');
    for (const host of [...store.hosts, ...agents])
      if (host.epoch > 0) this.#set('host', host.name, this.#hostProblem(host));
  }

  #isHeld(lease: string): boolean {
    const leaders = this.#leaders.get(lease);
    if (leaders === undefined) return this.#world.now < this.#expiries.get(lease)!;
    return [...leaders].some(([host, epoch]) => host.epoch === epoch && !this.#hostProblem(host));
  }

  #hostProblem({ hasPower, isUp, pausedUntilMillis }: Host): string | undefined {
    if (!hasPower) return 'no power';
    if (!isUp) return 'its process has stopped';
    return pausedUntilMillis > this.#world.now ? 'paused' : undefined;
  }

  #storeProblem(): string | undefined {
    const { store } = this.#cluster;
    const running = store.hosts.filter((host) => store.member(host) && !this.#hostProblem(host));
    const members = `${running.length} of ${store.hosts.length} members are running`;
    // With membership changes, the set of voters is not known here.
    if (!store.hasMembershipChanges && 2 * running.length <= store.hosts.length)
      return `no quorum: ${members}`;
    const leader = store.leader();
    if (leader === undefined || !running.includes(leader)) return `no Raft leader: ${members}`;
    const [active] = store.member(leader)!.alarms();
    if (active !== undefined) return alarmTexts[active.alarm];
    return undefined;
  }

  #set(kind: PartHealth['kind'], name: string, problem: string | undefined): void {
    const { now } = this.#world;
    const key = kind === 'lease' ? `Lease ${name}` : name;
    if (!this.parts.has(key)) {
      if (problem !== undefined && kind !== 'host' && now < startMillisMax) return;
      this.parts.set(key, { name, kind, startMillis: now, downtimes: [] });
    }
    const { downtimes } = this.parts.get(key)!;
    const last = downtimes.at(-1);
    if (last !== undefined && last.untilMillis === undefined) {
      if (last.problem === problem) return;
      last.untilMillis = now;
    }
    if (problem !== undefined) downtimes.push({ problem, fromMillis: now });
    if (downtimes.length > downtimesMax) downtimes.shift();
  }
}
