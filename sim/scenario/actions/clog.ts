import { blocksPaths, type PortableAction } from './action.ts';
import {
  sampleMillis,
  stepRandom,
  durationRangeSchema,
  millisBounds,
  validateRange,
} from '../../cluster/input/ranges.ts';
import {
  validateSelector,
  selectorProperties,
  selectorRoles,
  selectPaths,
  type PathSelector,
} from './path-selector.ts';
import { trafficEffect } from './link-effects.ts';
import { linkFault } from './footprint.ts';
import { onLinks } from './fault.ts';

interface Clog extends PathSelector {
  readonly for?: string;
}

/**
 * `clog: {host: leader, for: 2s}` holds all packets without dropping any, for the given time or until healed.
 */
export const clog: PortableAction<Clog> = {
  name: 'clog',
  ...linkFault,
  schema: {
    type: 'object',
    description: '{host: leader, for: 2s}, or {from: leader, to: follower[0]}',
    properties: { ...selectorProperties, for: durationRangeSchema },
    additionalProperties: false,
  },
  roles: (value) => selectorRoles(value),
  check: (value) => validateSelector(value) ?? validateRange(value.for, millisBounds),
  real: blocksPaths,
  perform(value, context) {
    const fault = value;
    const random = stepRandom('clog', value, context);
    const { hosts, paths } = selectPaths(fault, context);
    const millis = fault.for === undefined ? undefined : sampleMillis(fault.for, random);
    for (const path of paths) {
      path.clog();
      if (millis !== undefined)
        path.addRecurringFault(context.world.schedule(millis, 'unclog', () => path.unclog()));
    }
    return {
      hosts,
      effect: trafficEffect(paths, context.world.now),
      faults: [onLinks(context.world, paths)],
    };
  },
};
