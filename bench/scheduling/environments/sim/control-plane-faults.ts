import type { StoreHosts } from '../../../../sim/cluster/store-hosts.ts';
import type { Host } from '../../../../sim/engine/host.ts';
import type { World } from '../../../../sim/engine/world.ts';
import { RandomStream } from '../../statistics/random-stream.ts';

/** The simulated time for which a fault lasts. The longest ones outlast the scheduler's lease. */
const faultMillisMin = 2000;
const faultMillisMax = 10_000;
/** The mean simulated time between faults is a fifth of the run, within these bounds. */
const gapMillisMin = 5000;
const gapMillisMax = 300_000;

/** Each function injects a fault on a server, and returns the function that clears it. */
const kinds = {
  crash(host: Host) {
    host.crash();
    return () => host.restart();
  },
  partition(host: Host, world: World) {
    world.partition([host]);
    return () => world.healAll();
  },
  pause(host: Host, _: World, millis: number) {
    host.pause(millis);
    return () => {};
  },
};

interface FaultTargets {
  readonly world: World;
  readonly store: StoreHosts;
  /** Returns the server whose scheduler became the leader most recently. */
  readonly schedulerLeader: () => Host | undefined;
}

/**
 * Injects one fault at a time on the leader of the schedulers or of the store, for the next `spanMillis` of simulated
 * time. `onFault` receives a description of each, such as `crash of the store leader`.
 */
export function injectControlPlaneFaults(
  { world, store, schedulerLeader }: FaultTargets,
  seed: number,
  spanMillis: number,
  onFault: (description: string) => void,
): void {
  const random = new RandomStream(`${seed} control plane`);
  const endMillis = world.now + spanMillis;
  const gapMillis = Math.min(Math.max(spanMillis / 5, gapMillisMin), gapMillisMax);
  const scheduleNext = (): void => {
    const delayMillis = gapMillis / 2 + random.integer(gapMillis);
    if (world.now + delayMillis < endMillis) world.schedule(delayMillis, 'fault', inject);
  };
  const inject = (): void => {
    const kind = random.oneOf(['crash', 'partition', 'pause'] as const);
    const role = random.oneOf(['scheduler', 'store'] as const);
    const millis = faultMillisMin + random.integer(faultMillisMax - faultMillisMin);
    const host = role === 'store' ? store.leader() : schedulerLeader();
    if (host === undefined) return scheduleNext();
    const clear = kinds[kind](host, world, millis);
    onFault(`${kind} of the ${role} leader`);
    world.schedule(millis, 'clear-fault', () => {
      clear();
      scheduleNext();
    });
  };
  scheduleNext();
}
