import type { Container, Pod } from '../../../src/api/types/pod.ts';
import { pods } from '../../../src/client/resources.ts';
import type { ClusterState } from '../cluster-state.ts';
import type { Cluster } from '../cluster.ts';
import { matchesImage } from '../containers/behaviour.ts';
import type { FactSink } from '../observations.ts';
import { apiAddressesFrom } from '../server-host.ts';
import type { Watchdog } from '../../engine/core/event-loop.ts';
import type { Host } from '../../engine/host.ts';
import type { World } from '../../engine/world.ts';
import { GuestHost } from './guest-host.ts';
import type { GuestReport } from './guest-report.ts';
import type { GuestProgram, GuestSpec } from './guest.ts';
import { Guest, type GuestLookup } from './scenario-guest.ts';
import { SpinWatchdog } from './spin-watchdog.ts';

export interface LoadedGuest {
  readonly spec: GuestSpec;
  readonly program: GuestProgram;
}

/** Loads the programs of a scenario's controllers. It must be called outside a simulation. @throws UserError */
export function loadGuests(specs: readonly GuestSpec[]): Promise<readonly LoadedGuest[]> {
  return Promise.all(specs.map(async (spec) => ({ spec, program: await spec.load() })));
}

/** The controllers of one run. */
export class Guests implements GuestLookup {
  readonly #world: World;
  readonly #cluster: () => Cluster;
  readonly #all: readonly Guest[];
  readonly #ownHosts = new Map<Guest, GuestHost>();

  /** `cluster` is not called before `addHosts`. */
  constructor(
    world: World,
    loaded: readonly LoadedGuest[],
    cluster: () => Cluster,
    facts: FactSink,
    needsScripts: boolean,
  ) {
    this.#world = world;
    this.#cluster = cluster;
    const servers = () => apiAddressesFrom(cluster().servers, 0);
    const scripted = () => {
      const { network, behaviours, requests } = cluster();
      return { network, behaviours, requests, needsScripts };
    };
    this.#all = loaded.map(({ spec, program }) => new Guest(spec, program, world, servers, scripted, facts));
  }

  get reports(): readonly GuestReport[] {
    return this.#all.map(({ report }) => report);
  }

  /** Undefined without controllers. */
  get watchdog(): Watchdog | undefined {
    return this.#all.length === 0 ? undefined : new SpinWatchdog(this.#all);
  }

  get replacements(): readonly Guest[] {
    return this.#all.filter(({ spec }) => spec.replaces.length > 0);
  }

  get(name: string): Guest | undefined {
    return this.#all.find(({ spec }) => spec.name === name);
  }

  ofContainer({ spec }: Pod, container: Container): Guest | undefined {
    if (!spec.containers.includes(container)) return undefined;
    return this.#all.find(
      ({ spec: { image } }) => image !== undefined && matchesImage(image, container.image ?? ''),
    );
  }

  /** Returns a controller's own host or the nodes of its pods, whether they are up or not. */
  hostsOf(name: string, state: ClusterState): readonly Host[] | undefined {
    const guest = this.get(name);
    if (guest === undefined) return undefined;
    const own = this.#ownHosts.get(guest);
    if (own !== undefined) return [own.host];
    const nodes = new Set(
      state
        .list(pods)
        .filter((pod) => pod.spec.containers.some((container) => this.ofContainer(pod, container) === guest))
        .map(({ spec }) => spec.nodeName),
    );
    return this.#cluster().agents.filter((host) => nodes.has(host.name));
  }

  /** Adds the hosts of the controllers that run neither in pods nor on the servers. */
  addHosts(): void {
    for (const guest of this.#all.filter(
      ({ spec }) => spec.image === undefined && spec.replaces.length === 0,
    )) {
      const host = new GuestHost(this.#world, guest, (platform) =>
        this.#cluster().apiClient(platform, 'operator'),
      );
      this.#ownHosts.set(guest, host);
    }
  }

  bootHosts(): void {
    for (const host of this.#ownHosts.values()) host.boot();
  }
}
