import { either } from '../../cluster/input/schema.ts';
import { hostsOf, rolesOf, rolesSchema, type SimulatedAction, type Roles } from './action.ts';
import {
  sampleMillis,
  sampleNumber,
  stepRandom,
  durationRangeSchema,
  signedDurationRangeSchema,
} from '../../cluster/input/ranges.ts';
import { internalFault } from './footprint.ts';
import { insideHosts } from './fault.ts';

interface ClockFault {
  readonly host: Roles;
  readonly jump?: string;
  readonly offset?: string;
  readonly rate?: number | string;
  readonly strobe?: { readonly by: string; readonly every: string; readonly for: string };
}

const rateMin = 0.5;
const rateMax = 2;
const rateText = `a number from ${rateMin} to ${rateMax}, or a range such as 0.9..1.1`;

/**
 * Injects clock faults, as in `clock: {host: leader, jump: -10s}`.
 *
 * - `jump: -10s` steps the wall clock by that amount.
 * - `offset: 10s` sets the wall clock that far ahead of simulation time.
 * - `rate: 1.1` makes the oscillator, and so all timers, run 10% fast from now on.
 * - `strobe: {by: 200ms, every: 10ms, for: 5s}` makes the wall clock jump back and forth.
 */
export const clock: SimulatedAction<ClockFault> = {
  name: 'clock',
  ...internalFault,
  schema: {
    type: 'object',
    description: '{host: leader, jump: -10s}, {host: leader, rate: 1.1} or both',
    properties: {
      host: rolesSchema,
      jump: signedDurationRangeSchema,
      offset: signedDurationRangeSchema,
      rate: either(
        { type: 'string' },
        { type: 'string', pattern: '^[0-9.]+\\.\\.[0-9.]+$', description: rateText },
        { type: 'number', minimum: rateMin, maximum: rateMax, description: rateText },
      ),
      strobe: {
        type: 'object',
        description: '{by: 200ms, every: 10ms, for: 5s}',
        properties: { by: signedDurationRangeSchema, every: durationRangeSchema, for: durationRangeSchema },
        required: ['by', 'every', 'for'],
        additionalProperties: false,
      },
    },
    required: ['host'],
    minProperties: 2,
    additionalProperties: false,
  },
  roles: (value) => rolesOf(value.host),
  check({ rate, jump, offset }) {
    if (jump !== undefined && offset !== undefined) return 'sets both jump and offset; remove one';
    if (typeof rate !== 'string') return undefined;
    const [low, high] = rate.split('..').map(Number) as [number, number];
    return low >= rateMin && low <= high && high <= rateMax
      ? undefined
      : `has an invalid rate ${rate}; expected a range between ${rateMin} and ${rateMax}, with the lower bound first`;
  },
  perform(value, context) {
    const { host, jump, offset, rate, strobe } = value;
    const random = stepRandom('clock', value, context);
    const hosts = hostsOf(host, context);
    const changes: (() => boolean)[] = [];
    for (const each of hosts) {
      const { clock: hostClock, hasPower, epoch } = each;
      const { offsetMillis, rate: oldRate, driftMillis } = hostClock;
      if (jump !== undefined) hostClock.offsetMillis += sampleMillis(jump, random);
      if (offset !== undefined) hostClock.offsetMillis = sampleMillis(offset, random);
      if (rate !== undefined) hostClock.rate = sampleNumber(rate, random);
      if (strobe !== undefined) {
        const { by, every, for: duration } = strobe;
        const everyMillis = Math.max(1, sampleMillis(every, random));
        hostClock.strobe(sampleMillis(by, random), everyMillis, sampleMillis(duration, random));
      }
      const hasJumped = hostClock.offsetMillis !== offsetMillis;
      const hasNewRate = hostClock.rate !== oldRate;
      if (hasNewRate) context.facts.emit({ type: 'clock-rate-set', rate: hostClock.rate });
      changes.push(
        () =>
          (hasPower || each.epoch > epoch) &&
          (hasJumped || (hasNewRate && hostClock.driftMillis > driftMillis + 1)),
      );
    }
    const effect = () => changes.some((hasChanged) => hasChanged()) || 'no running clock changed';
    return { hosts, effect, faults: [insideHosts(context.world, hosts)] };
  },
};
