import {
  durationRangeSchema,
  percentRangeSchema,
  sampleFraction,
  sampleMillis,
  stepRandom,
} from '../../cluster/input/ranges.ts';
import { ScenarioError } from '../../cluster/input/scenario-error.ts';
import { objectSchema } from '../../cluster/input/schema.ts';
import { backendNames, type BackendName } from '../../engine/core/fault-points.ts';
import { hostsOf, rolesOf, rolesSchema, type SimulatedAction, type Roles } from './action.ts';
import { pendingEffect } from '../effects.ts';
import { internalFault } from './footprint.ts';
import { insideHosts } from './fault.ts';

interface SlowBackend {
  readonly host: Roles;
  readonly backend: BackendName;
  readonly by: string;
  readonly for: string;
  readonly errors?: string;
}

/** `slow-backend: {host: agents, backend: runtime, by: 0s..1s, for: 5s}` delays calls, and with `errors` fails some. */
export const slowBackend: SimulatedAction<SlowBackend> = {
  name: 'slow-backend',
  ...internalFault,
  schema: {
    ...objectSchema(
      {
        host: rolesSchema,
        backend: { enum: [...backendNames] },
        by: durationRangeSchema,
        for: durationRangeSchema,
        errors: percentRangeSchema,
      },
      ['host', 'backend', 'by', 'for'],
    ),
    description: '{host: agents, backend: runtime, by: 0s..1s, for: 5s, errors: 10%}',
  },
  roles: (value) => rolesOf(value.host),
  check: ({ backend, errors }) =>
    backend === 'proxy' && errors !== undefined
      ? 'cannot fail the calls of a proxy; remove errors'
      : undefined,
  perform(value, context) {
    const { host, backend, by, for: duration, errors = '0%' } = value;
    if (backend === 'csi' && !context.cloud.hasDriver)
      throw new ScenarioError('cannot slow the CSI driver: the cluster has none; set cluster.provider');
    const random = stepRandom('slow-backend', value, context);
    const share = sampleFraction(errors, random);
    const { effect, occur } = pendingEffect(`no call of the ${backend} was delayed or failed`);
    const fault = {
      delayMillis(): number {
        const millis = sampleMillis(by, random);
        if (millis > 0) occur();
        return millis;
      },
      fails(): boolean {
        const fails = random.chance(share);
        if (fails) occur();
        return fails;
      },
    };
    const hosts = hostsOf(host, context);
    const owners = hostsOf(backend === 'store' || backend === 'watch-cache' ? 'servers' : 'agents', context);
    const other = hosts.find((each) => !owners.includes(each));
    if (other !== undefined)
      throw new ScenarioError(`cannot slow the ${backend} of ${other.name}: it has none`);
    for (const { points } of hosts) points.backends.set(backend, fault);
    context.world.schedule(sampleMillis(duration, random), 'backend recovers', () => {
      for (const { points } of hosts)
        if (points.backends.get(backend) === fault) points.backends.delete(backend);
    });
    return { hosts, effect, faults: [insideHosts(context.world, hosts)] };
  },
};
