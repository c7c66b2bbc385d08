import { crashPoints, type CrashPoint } from '../../../src/platform/fault-points.ts';
import { hostsOf, rolesOf, rolesSchema, type SimulatedAction, type Roles } from './action.ts';
import {
  countRangeSchema,
  sampleCount,
  sampleMillis,
  stepRandom,
  durationRangeSchema,
} from '../../cluster/input/ranges.ts';
import { pendingEffect } from '../effects.ts';
import { internalFault } from './footprint.ts';
import { hostsDown, insideHosts } from './fault.ts';

interface CrashAt {
  readonly host: Roles;
  readonly point: CrashPoint;
  readonly nth?: number | string;
  readonly 'restart-after'?: string;
}

/**
 * `crash-point: {host: server-2, point: wal.append.before-sync, nth: 3}` cuts the host's power the third time
 * it reaches that crash point. With `restart-after: 2s` the host reboots; otherwise it stays down.
 */
export const crashPoint: SimulatedAction<CrashAt> = {
  name: 'crash-point',
  ...internalFault,
  touches: ({ point }) => ({ requests: 'internals', point }),
  schema: {
    type: 'object',
    description: '{host: server-2, point: wal.append.before-sync, nth: 3, restart-after: 2s}',
    properties: {
      host: rolesSchema,
      point: { enum: crashPoints },
      nth: countRangeSchema,
      'restart-after': durationRangeSchema,
    },
    required: ['host', 'point'],
    additionalProperties: false,
  },
  roles: (value) => rolesOf(value.host),
  perform(value, context) {
    const { host, point, nth = 1, 'restart-after': restartAfter } = value;
    const { world } = context;
    const random = stepRandom('crash-point', value, context);
    const hosts = hostsOf(host, context);
    const { effect, occur } = pendingEffect(`no selected host reached ${point} often enough`);
    for (const each of hosts) {
      each.points.arm(point, Math.max(1, sampleCount(nth, random)), () => {
        occur();
        if (restartAfter === undefined) return;
        world.schedule(sampleMillis(restartAfter, random), 'restart after a crash point', () => {
          if (!each.isUp) each.restart();
        });
      });
    }
    return { hosts, effect, faults: [insideHosts(world, hosts), hostsDown(hosts)] };
  },
};
