import { ScenarioError } from '../../cluster/input/scenario-error.ts';
import type { Host } from '../../engine/host.ts';
import { hostsOf, roleSchema, rolesOf, rolesSchema, type SimulatedAction, type Roles } from './action.ts';
import { roleText } from '../../cluster/roles.ts';
import { skippedByLimits } from './fault-limits.ts';
import { diskFault } from './footprint.ts';
import { hostsDown } from './fault.ts';

/** `wipe: server-2` cuts the host's power and empties its disk. It restarts with the same flags. */
export const wipe: SimulatedAction<Roles> = {
  name: 'wipe',
  ...diskFault,
  schema: rolesSchema,
  roles: rolesOf,
  perform(value, context) {
    const { world } = context;
    const hosts = hostsOf(value, context);
    const wasSkipped = context.world.hits.watch('skipped-by-limits');
    for (const host of hosts) {
      if (!world.atlas.mayWipe(host)) continue;
      host.crash();
      host.disk.wipe();
    }
    return { hosts, effect: !wasSkipped() || skippedByLimits, faults: [hostsDown(hosts)] };
  },
};

/**
 * `swap-disks: [server-1, server-2]` cuts the power of both hosts. Each has the other's disk when restarted.
 */
export const swapDisks: SimulatedAction<Roles> = {
  name: 'swap-disks',
  ...diskFault,
  schema: {
    type: 'array',
    items: roleSchema,
    minItems: 2,
    maxItems: 2,
    description: 'the two hosts, such as [server-1, server-2]',
  },
  roles: rolesOf,
  check(value) {
    const [a, b] = rolesOf(value);
    return roleText(a) === roleText(b)
      ? `swaps the disk of ${roleText(a)} with itself; specify two different hosts`
      : undefined;
  },
  perform(value, context) {
    const { atlas } = context.world;
    const hosts = rolesOf(value).flatMap((role) => context.hosts(role));
    if (hosts.length > 2)
      throw new ScenarioError(`cannot swap ${hosts.length} disks; specify two single hosts`);
    const [a, b] = hosts as [Host, Host];
    if (a === b)
      throw new ScenarioError(`cannot swap the disk of ${a.name} with itself; specify two different hosts`);
    if (!atlas.mayReplace(a) || !atlas.mayReplace(b)) return { hosts, effect: skippedByLimits, faults: [] };
    a.crash();
    b.crash();
    a.disk.swap(b.disk);
    return { hosts, effect: true, faults: [hostsDown(hosts)] };
  },
};

/** `copy-disk: server-2` snapshots the durable contents of the disk, for a later `old-disk`. */
export const copyDisk: SimulatedAction<Roles> = {
  name: 'copy-disk',
  ...diskFault,
  schema: rolesSchema,
  roles: rolesOf,
  perform(value, context) {
    const hosts = hostsOf(value, context);
    for (const { disk } of hosts) disk.copy();
    return {
      hosts,
      effect: () =>
        hosts.some(({ disk }) => disk.hits.count('disk-restored') > 0) ||
        'no `old-disk` step restored the copy',
      isHarmless: true,
    };
  },
};

/** `old-disk: server-2` cuts the host's power and rolls its disk back to the last `copy-disk` snapshot. */
export const oldDisk: SimulatedAction<Roles> = {
  name: 'old-disk',
  ...diskFault,
  schema: rolesSchema,
  roles: rolesOf,
  perform(value, context) {
    const { atlas } = context.world;
    const hosts = hostsOf(value, context);
    const wasSkipped = context.world.hits.watch('skipped-by-limits');
    for (const host of hosts) {
      if (!host.disk.hasCopy) {
        throw new ScenarioError(
          `the disk of ${host.name} has no copy; add \`copy-disk: ${host.name}\` in an earlier step`,
        );
      }
      if (!atlas.mayReplace(host)) continue;
      host.crash();
      host.disk.restore();
    }
    return { hosts, effect: !wasSkipped() || skippedByLimits, faults: [hostsDown(hosts)] };
  },
};
