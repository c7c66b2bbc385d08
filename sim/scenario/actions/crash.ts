import { either } from '../../cluster/input/schema.ts';
import {
  hostsOf,
  powerEffect,
  rolesOf,
  rolesSchema,
  selectorTest,
  type PortableAction,
  type Roles,
} from './action.ts';
import { countRangeSchema, sampleCount, stepRandom } from '../../cluster/input/ranges.ts';
import { hostFault } from './footprint.ts';
import { hostsDown, inParts } from './fault.ts';

interface Crash {
  readonly host: Roles;
  readonly silently?: boolean;
  readonly 'after-events'?: number | string;
}

/**
 * `crash: leader` cuts the host's power, so unsynced writes may be lost. With `silently: true`, its peers'
 * connections are not reset. With `after-events: 1..200`, the crash happens after that many more events on
 * the host, in the middle of its work.
 */
export const crash: PortableAction<Crash | Roles> = {
  name: 'crash',
  ...hostFault,
  schema: either(
    { type: 'object', not: selectorTest },
    {
      type: 'object',
      description: '{host: leader, silently: true} or {host: leader, after-events: 1..200}',
      properties: { host: rolesSchema, silently: { type: 'boolean' }, 'after-events': countRangeSchema },
      required: ['host'],
      additionalProperties: false,
    },
    rolesSchema,
  ),
  roles: (value) => rolesOf(crashOf(value).host),
  check(value) {
    const { silently, 'after-events': events } = crashOf(value);
    return silently === true && events !== undefined
      ? 'sets both silently and after-events; remove one'
      : undefined;
  },
  real: {
    problem(value, deployment) {
      const { silently, 'after-events': events } = crashOf(value);
      if (events !== undefined)
        return 'sets after-events, which is not supported on real processes; use `kill`';
      return silently === true && deployment === 'relays'
        ? 'sets silently, but the kernel resets the connections of a killed process; remove silently'
        : undefined;
    },
  },
  perform(value, context) {
    const { host, silently = false, 'after-events': events } = crashOf(value);
    const random = stepRandom('crash', value, context);
    const hosts = hostsOf(host, context);
    const hasCrashed = context.world.hits.watch('crash-at-event');
    const effect =
      events === undefined
        ? powerEffect(hosts)
        : () => hasCrashed() || 'no selected host ran that many events';
    for (const each of hosts) {
      if (events === undefined) each.crash({ silently });
      else if (each.isUp) each.crashAfterEvents(sampleCount(events, random));
    }
    const armed = new Set(events === undefined ? [] : hosts);
    const countdown = inParts(
      () => [...armed],
      ({ name }) => name,
      (each) => {
        armed.delete(each);
        each.crashAfterEvents(undefined);
      },
    );
    return { hosts, effect, faults: [hostsDown(hosts), ...(armed.size > 0 ? [countdown] : [])] };
  },
};

function crashOf(value: Crash | Roles): Crash {
  return typeof value === 'object' && 'host' in value ? value : { host: value };
}
