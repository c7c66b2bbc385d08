import type { RandomStream } from '../../engine/core/random-streams.ts';
import type { Host } from '../../engine/host.ts';
import type { Path } from '../../engine/network/path.ts';
import type { World } from '../../engine/world.ts';

/** The size of a request or response, for paths with a bandwidth limit. */
const messageBytes = 200;

/** Samples the time for a request and its response between two hosts. It is Infinity if either is lost. */
export function roundTripMillis(
  world: World,
  from: Host,
  to: Host,
  random: RandomStream,
  retransmitsMax?: number,
): number {
  if (!to.hasPower) return Infinity;
  const pauseMillis = Math.max(0, to.pausedUntilMillis - world.now);
  if (from === to) return pauseMillis;
  return (
    pauseMillis +
    oneWayMillis(world.path(from, to), random, retransmitsMax) +
    oneWayMillis(world.path(to, from), random, retransmitsMax)
  );
}

export function isFaultyBetween(world: World, a: Host, b: Host): boolean {
  return a !== b && (world.path(a, b).isFaulty || world.path(b, a).isFaulty);
}

function oneWayMillis(
  path: Path,
  random: RandomStream,
  retransmitsMax = path.options.retransmitsMax,
): number {
  const { isBlocked, faults, options } = path;
  if (path.isFaulty) path.disturbed.packets++;
  if (isBlocked) return Infinity;
  const { latencyMillis, lossProbability = 0, slowness, bytesPerSecond = Infinity } = faults;
  let millis =
    slowness * (latencyMillis === undefined ? options.latencyMillisMax : random.between(...latencyMillis));
  millis += (1000 * messageBytes) / bytesPerSecond;
  if (lossProbability === 0) return millis;
  for (let losses = 0; losses <= retransmitsMax; losses++) {
    if (random.between(0, 1) >= lossProbability) return millis;
    millis += options.retransmitMillis * 2 ** losses;
  }
  return Infinity;
}
