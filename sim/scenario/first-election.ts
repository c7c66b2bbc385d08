import { timingOf } from '../../src/cluster/timing.ts';
import type { Clock } from '../../src/platform/clock.ts';
import type { StoreHosts } from '../cluster/store-hosts.ts';
import type { World } from '../engine/world.ts';

const pollMillis = 20;
/** No election can start earlier with the `fast` profile, so an earlier step cannot expect a leader. */
const earliestMillis = timingOf.fast.store.tickMillis * timingOf.fast.store.electionTicks;
/**
 * The randomized election timeout is at most twice the configured one. This also allows for one split vote.
 */
const latestMillis = 4 * timingOf.default.store.tickMillis * timingOf.default.store.electionTicks;

/**
 * Returns a function for the timeline to await before each step. It delays the first step that may expect a
 * leader until the first election is over.
 *
 * With the default Raft timing that election takes 1.2 to 2.4 s, so a step such as `{at: 1s, crash: leader}` would
 * otherwise find no leader.
 */
export function firstElectionGate(clock: Clock, world: World, store: StoreHosts): () => Promise<void> {
  let isOpen = false;
  return async () => {
    if (isOpen || world.now < earliestMillis) return;
    isOpen = true;
    while (store.leader() === undefined && world.now < latestMillis) await clock.sleep(pollMillis);
  };
}
