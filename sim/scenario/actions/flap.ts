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
import type { Timer } from '../../../src/platform/clock.ts';
import { trafficEffect } from './link-effects.ts';
import { linkFault } from './footprint.ts';
import { onLinks } from './fault.ts';

interface Flap extends PathSelector {
  readonly every: string;
  readonly for: string;
}

/**
 * `flap: {between: [leader, follower[0]], every: 500ms, for: 10s}` alternately cuts and heals paths, and
 * leaves them healed.
 */
export const flap: PortableAction<Flap> = {
  name: 'flap',
  ...linkFault,
  schema: {
    type: 'object',
    description: '{between: [leader, follower[0]], every: 500ms, for: 10s}',
    properties: { ...selectorProperties, every: durationRangeSchema, for: durationRangeSchema },
    required: ['every', 'for'],
    additionalProperties: false,
  },
  roles: (value) => selectorRoles(value),
  check(value) {
    const { every, for: duration } = value;
    const problem =
      validateSelector(value) ?? validateRange(every, millisBounds) ?? validateRange(duration, millisBounds);
    if (problem !== undefined) return problem;
    return millisBounds(every)[0] === 0
      ? `has a zero interval (every: ${every}); use a positive duration such as 500ms`
      : undefined;
  },
  real: blocksPaths,
  perform(value, context) {
    const { every, for: duration } = value;
    const { world } = context;
    const random = stepRandom('flap', value, context);
    const { hosts, paths } = selectPaths(value, context);
    const endMillis = world.now + sampleMillis(duration, random);
    // Hosts on one machine have the same paths.
    for (const path of new Set(paths)) {
      let next: Timer;
      const toggle = (): void => {
        if (path.isCut || world.now >= endMillis) path.heal(world.now);
        else path.cut(world.now);
        if (path.isCut || world.now < endMillis) {
          next = world.schedule(sampleMillis(every, random), 'flap', toggle);
        }
      };
      toggle();
      path.addRecurringFault({ cancel: () => next.cancel() });
    }
    return {
      hosts,
      effect: trafficEffect(paths, context.world.now),
      faults: [onLinks(context.world, paths)],
    };
  },
};
