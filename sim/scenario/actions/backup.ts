import { Member } from '../../../src/etcd/member/member.ts';
import type { Backup } from '../../cluster/backup/backups.ts';
import { runReplacementDrill } from '../../cluster/backup/replacement-drill.ts';
import { ServerCopy } from '../../cluster/backup/server-copy.ts';
import { stepRandom } from '../../cluster/input/ranges.ts';
import { ScenarioError } from '../../cluster/input/scenario-error.ts';
import { objectSchema } from '../../cluster/input/schema.ts';
import type { FactSink } from '../../cluster/observations.ts';

import {
  hostsOf,
  type Performed,
  rolesOf,
  rolesSchema,
  type SimulatedAction,
  type SimulationContext,
  type Roles,
} from './action.ts';
import { touching } from './footprint.ts';

interface Replacement {
  readonly host?: Roles;
  readonly interruptions?: number;
}

const backupFootprint = { requests: 'internals', disks: true, checker: 'backup-rules' } as const;

const replacementProperties = {
  host: rolesSchema,
  interruptions: { type: 'integer', minimum: 0, maximum: 100 },
};

/** `backup: leader` starts to save a snapshot. The step does not wait, so that later steps can disturb it. */
const backup: SimulatedAction<Roles> = {
  name: 'backup',
  ...touching(backupFootprint),
  schema: rolesSchema,
  roles: rolesOf,
  perform(value, context) {
    const { store, world } = context;
    const hosts = hostsOf(value, context);
    const { latest } = store.backups;
    for (const host of hosts) {
      const member = store.member(host);
      if (!(member instanceof Member))
        throw new ScenarioError(`${host.name} runs no store member; name a running server`);
      const facts: FactSink = {
        emit: (fact) => (world.atlas.damaged.has(host) ? undefined : context.facts.emit(fact)),
      };
      host.runTask('backup', () => store.backups.save(host, member, facts));
    }
    return {
      hosts,
      effect: () => store.backups.latest !== latest || 'no snapshot was saved',
      isHarmless: true,
    };
  },
};

/** `test-restore: {host: server-1}` restores the latest backup on a copy of the server, or else on an empty host. */
const testRestore: SimulatedAction<Replacement> = {
  name: 'test-restore',
  ...touching({ ...backupFootprint, servers: true }),
  schema: objectSchema(replacementProperties),
  roles: (value) => rolesOf(value.host ?? []),
  perform(value, context) {
    const { latest } = context.store.backups;
    if (latest === undefined)
      throw new ScenarioError('no backup has been saved; add an earlier `backup` step');
    return replaceCopies(value, latest, context);
  },
};

/** `test-recovery: {host: server-1}` recovers from lost quorum on a copy of the server. */
const testRecovery: SimulatedAction<Replacement> = {
  name: 'test-recovery',
  ...touching({ ...backupFootprint, servers: true }),
  schema: objectSchema(replacementProperties, ['host']),
  roles: testRestore.roles,
  perform: (value, context) => replaceCopies(value, undefined, context),
};

export const backupActions = [backup, testRestore, testRecovery];

async function replaceCopies(
  value: Replacement,
  restored: Backup | undefined,
  context: SimulationContext,
): Promise<Performed> {
  const { world, store, facts, sleep } = context;
  const { host = [], interruptions = 0 } = value;
  const hosts = hostsOf(host, context);
  const random = stepRandom('replacement', value, context);
  for (const original of hosts.length === 0 ? [undefined] : hosts) {
    if (original !== undefined && (!store.hosts.includes(original) || world.atlas.damaged.has(original)))
      throw new ScenarioError(`${original.name} has no intact store; name another server`);
    const copy = new ServerCopy(world, original);
    await runReplacementDrill({ copy, backup: restored, interruptions, random, facts, sleep });
  }
  return { hosts, effect: true, isHarmless: true };
}
