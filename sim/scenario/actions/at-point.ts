import { crashPoints, type CrashPoint } from '../../../src/platform/fault-points.ts';
import type { Host } from '../../engine/host.ts';
import type { World } from '../../engine/world.ts';
import { hostsOf, rolesOf, rolesSchema, type SimulatedAction, type Roles } from './action.ts';
import {
  countRangeSchema,
  durationRangeSchema,
  sampleCount,
  sampleMillis,
  stepRandom,
} from '../../cluster/input/ranges.ts';
import { pendingEffect } from '../effects.ts';
import { internalFault } from './footprint.ts';
import { insideHosts } from './fault.ts';

/** Each injects a fault into a host for `millis`. */
const faults = {
  crash(world, host, millis) {
    host.crash();
    world.schedule(millis, 'restart after a fault at a point', () => {
      if (!host.isUp) host.restart();
    });
  },
  cut(world, host, millis) {
    world.partition([host]);
    world.schedule(millis, 'heal after a fault at a point', () => {
      for (const other of world.hosts) if (other !== host) world.heal(host, other);
    });
  },
  pause: (_world, host, millis) => host.pause(millis),
  stall(world, { disk }, millis) {
    disk.faults.stalledUntilMillis = Math.max(disk.faults.stalledUntilMillis, world.now + millis);
  },
} satisfies Readonly<Record<string, (world: World, host: Host, millis: number) => void>>;

export const pointFaults = Object.keys(faults);

interface AtPoint {
  readonly host: Roles;
  readonly point: CrashPoint;
  readonly fault: keyof typeof faults;
  readonly for: string;
  readonly after?: string;
  readonly times?: number | string;
}

/**
 * `at-point: {host: servers, point: raft.elected, fault: cut, after: 0ms..5ms, for: 1s, times: 3}` injects a
 * fault into whichever of the hosts reaches the point next, the first `times` times. It aims a fault at a
 * window that is too short to hit by its time.
 */
export const atPoint: SimulatedAction<AtPoint> = {
  name: 'at-point',
  ...internalFault,
  touches: ({ point, fault }) => ({ requests: 'internals', point, disks: fault === 'stall' }),
  schema: {
    type: 'object',
    description: '{host: servers, point: raft.elected, fault: cut, after: 0ms..5ms, for: 1s, times: 3}',
    properties: {
      host: rolesSchema,
      point: { enum: crashPoints },
      fault: { enum: pointFaults },
      for: durationRangeSchema,
      after: durationRangeSchema,
      times: countRangeSchema,
    },
    required: ['host', 'point', 'fault', 'for'],
    additionalProperties: false,
  },
  roles: (value) => rolesOf(value.host),
  perform(value, context) {
    const { host, point, fault, for: lasts, after = '0ms', times = 1 } = value;
    const { world } = context;
    const random = stepRandom('at-point', value, context);
    const hosts = hostsOf(host, context);
    const { effect, occur } = pendingEffect(`no selected host reached ${point}`);
    let remaining = sampleCount(times, random);
    for (const each of hosts) {
      each.points.listen(point, (isActive) => {
        if (remaining-- <= 0) return;
        world.schedule(sampleMillis(after, random), 'fault at a point', () => {
          // Clearing the host's faults also cancels one that has not started.
          if (!isActive()) return;
          occur();
          faults[fault](world, each, sampleMillis(lasts, random));
        });
      });
    }
    return { hosts, effect, faults: [insideHosts(world, hosts)] };
  },
};
