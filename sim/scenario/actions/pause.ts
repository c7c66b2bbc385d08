import {
  supportedEverywhere,
  hostsOf,
  powerEffect,
  rolesOf,
  rolesSchema,
  type PortableAction,
  type Roles,
} from './action.ts';
import {
  sampleMillis,
  stepRandom,
  durationRangeSchema,
  millisBounds,
  validateRange,
} from '../../cluster/input/ranges.ts';
import { hostFault } from './footprint.ts';

interface Pause {
  readonly host: Roles;
  readonly for: string;
}

/**
 * `pause: {host: leader, for: 3s}` freezes the host while time advances, so that it resumes with stale state.
 */
export const pause: PortableAction<Pause> = {
  name: 'pause',
  ...hostFault,
  schema: {
    type: 'object',
    description: '{host: leader, for: 3s}',
    properties: { host: rolesSchema, for: durationRangeSchema },
    required: ['host', 'for'],
    additionalProperties: false,
  },
  roles: (value) => rolesOf(value.host),
  check({ for: duration }) {
    return millisBounds(duration)[1] === 0
      ? `has a zero duration (for: ${duration}); use a positive duration such as 250ms, 10s or 1.5m`
      : validateRange(duration, millisBounds);
  },
  real: supportedEverywhere,
  perform(value, context) {
    const { host, for: duration } = value;
    const random = stepRandom('pause', value, context);
    const hosts = hostsOf(host, context);
    const faults = hosts.map((each) => {
      const millis = sampleMillis(duration, random);
      const untilMillis = context.world.now + millis;
      each.pause(millis);
      return { endedBy: 'time', isActive: () => context.world.now < untilMillis } as const;
    });
    return { hosts, effect: powerEffect(hosts), faults };
  },
};
