import { rareBranches, type RareBranch } from '../../../src/platform/fault-points.ts';
import { hostsOf, rolesOf, rolesSchema, type SimulatedAction, type Roles } from './action.ts';
import { stepRandom, sampleFraction, percentRangeSchema } from '../../cluster/input/ranges.ts';
import { pendingEffect } from '../effects.ts';
import { internalFault } from './footprint.ts';
import { insideHosts } from './fault.ts';

interface Rare {
  readonly host: Roles;
  readonly branch?: RareBranch;
  readonly active?: string;
  readonly fires?: string;
}

/** As in FoundationDB, a quarter of the rare branches are active in a run. */
const activeDefault = '25%';

/**
 * `rare-paths: {host: servers}` makes rarely taken code paths more likely. Each rare branch in
 * src/platform/fault-points.ts is activated on a host with probability `active` (default 25%). An active
 * branch is taken with probability `fires`, which defaults to the branch's registered probability. With
 * `branch`, only that one is activated, by default on every host. Steps add to the earlier ones.
 */
export const rarePaths: SimulatedAction<Rare> = {
  name: 'rare-paths',
  ...internalFault,
  touches: ({ branch }) => ({ requests: 'internals', point: branch }),
  schema: {
    type: 'object',
    description: '{host: servers} or {host: servers, active: 25%, fires: 25%}',
    properties: {
      host: rolesSchema,
      branch: { enum: Object.keys(rareBranches) },
      active: percentRangeSchema,
      fires: percentRangeSchema,
    },
    required: ['host'],
    additionalProperties: false,
  },
  roles: (value) => rolesOf(value.host),
  perform(value, context) {
    const { host, branch, active = branch === undefined ? activeDefault : '100%', fires } = value;
    // Renaming the stream would change what saved seeds do.
    const random = stepRandom('rare', value, context);
    const hosts = hostsOf(host, context);
    const { effect, occur } = pendingEffect('no rare branch was taken');
    for (const { points } of hosts) {
      points.enableRareBranches({
        onTaken: occur,
        activeProbability: sampleFraction(active, random),
        ...(branch === undefined ? {} : { only: branch }),
        ...(fires === undefined ? {} : { firesProbability: sampleFraction(fires, random) }),
      });
    }
    return { hosts, effect, faults: [insideHosts(context.world, hosts)] };
  },
};
