import { blocksPaths, hostsOf, rolesOf, rolesSchema, type PortableAction, type Roles } from './action.ts';
import {
  sampleMillis,
  stepRandom,
  durationRangeSchema,
  millisBounds,
  validateRange,
} from '../../cluster/input/ranges.ts';
import { selectPaths } from './path-selector.ts';
import { trafficEffect } from './link-effects.ts';
import type { TargetPath } from '../../engine/fault-target.ts';
import { linkFault } from './footprint.ts';
import { onLinks } from './fault.ts';

interface Swizzle {
  readonly host: Roles;
  readonly for: string;
}

/**
 * `swizzle: {host: servers, for: 10s}` clogs a random subset of the hosts one by one, then unclogs them in a
 * different order. This is FoundationDB's swizzle-clogging, which its authors found effective at exposing
 * bugs.
 */
export const swizzle: PortableAction<Swizzle> = {
  name: 'swizzle',
  ...linkFault,
  schema: {
    type: 'object',
    description: '{host: servers, for: 10s}',
    properties: { host: rolesSchema, for: durationRangeSchema },
    required: ['host', 'for'],
    additionalProperties: false,
  },
  roles: (value) => rolesOf(value.host),
  check: (value) => validateRange(value.for, millisBounds),
  real: blocksPaths,
  perform(value, context) {
    const { host, for: duration } = value;
    const random = stepRandom('swizzle', value, context);
    const candidates = hostsOf(host, context);
    const halfMillis = sampleMillis(duration, random) / 2;
    const sampled = candidates.filter(() => random.chance(0.5));
    const hosts = sampled.length > 0 ? sampled : [random.pick(candidates)];
    const clogged: TargetPath[] = [];
    for (const { name } of hosts) {
      const clogMillis = random.between(0, halfMillis);
      const unclogMillis = halfMillis + random.between(0, halfMillis);
      for (const path of selectPaths({ host: name }, { ...context, hosts: () => [context.world.host(name)] })
        .paths) {
        clogged.push(path);
        path.addRecurringFault(context.world.schedule(clogMillis, 'clog', () => path.clog()));
        path.addRecurringFault(context.world.schedule(unclogMillis, 'unclog', () => path.unclog()));
      }
    }
    return {
      hosts,
      effect: trafficEffect(clogged, context.world.now),
      faults: [onLinks(context.world, clogged)],
    };
  },
};
