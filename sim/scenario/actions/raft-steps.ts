/** The actions that script a Raft experiment. Each acts on one member, and the next step does not wait for it. */

import { LocalEtcdClient } from '../../../src/etcd/client/local-client.ts';
import { EtcdError } from '../../../src/etcd/errors.ts';
import { Member } from '../../../src/etcd/member/member.ts';
import { ScenarioError } from '../../cluster/input/scenario-error.ts';
import type { Role } from '../../cluster/roles.ts';
import type { Host } from '../../engine/host.ts';
import type { EffectResult } from '../effects.ts';
import { kvPrefix } from '../workloads/kv-workload.ts';
import { outcomeOf } from '../workloads/workload.ts';
import {
  hostsOf,
  roleSchema,
  rolesOf,
  rolesSchema,
  type Roles,
  type SimulatedAction,
  type SimulationContext,
} from './action.ts';
import { raftStep } from './footprint.ts';

const pendingText = 'the member stopped or was paused before it could act';

function memberOf(host: Host, { store }: SimulationContext): Member {
  const member = store.member(host);
  if (member instanceof Member) return member;
  throw new ScenarioError(`${host.name} runs no store member; name a server that has started`);
}

/** `campaign: server-2` makes the member's election timeout expire. With several members, their votes can split. */
export const campaign: SimulatedAction<Roles> = {
  name: 'campaign',
  ...raftStep,
  schema: rolesSchema,
  roles: rolesOf,
  perform(value, context) {
    const hosts = hostsOf(value, context);
    let effect: EffectResult = pendingText;
    for (const host of hosts) {
      const member = memberOf(host, context);
      host.incarnation.after(0, 'campaign', () => {
        const reason = member.leading ? 'was the leader already' : 'was no voter, or had entries to apply';
        effect = member.campaign() || effect === true || `${host.name} ${reason}`;
      });
    }
    return { hosts, effect: () => effect, faults: [] };
  },
};

/** `move-leader: server-3` transfers the leadership, as `etcdctl move-leader` does. */
export const moveLeader: SimulatedAction<Role> = {
  name: 'move-leader',
  ...raftStep,
  schema: roleSchema,
  roles: (value) => [value],
  perform(value, context) {
    const hosts = context.hosts(value);
    const [target] = hosts;
    if (target === undefined || hosts.length > 1)
      throw new ScenarioError(`it selects ${hosts.length} hosts; name one, such as follower[0]`);
    const { id } = memberOf(target, context);
    const [from] = context.hosts('leader') as [Host];
    if (from === target) return { hosts, effect: `${target.name} was the leader already`, faults: [] };
    const leader = memberOf(from, context);
    const { term } = leader;
    let failure = `${target.name} did not become the leader`;
    from.runTask('move leader', () =>
      leader.moveLeader(id).catch((error: unknown) => {
        if (!(error instanceof EtcdError)) throw error;
        failure += `: ${error.message}`;
      }),
    );
    return { hosts, effect: () => context.store.hasLedAfter(target, term) || failure, faults: [] };
  },
};

/** `put: leader` writes a new value through the member. The checkers treat it as the call of a `kv` client. */
export const put: SimulatedAction<Roles> = {
  name: 'put',
  ...raftStep,
  schema: rolesSchema,
  roles: rolesOf,
  perform(value, context) {
    const { store, facts } = context;
    const hosts = hostsOf(value, context);
    let effect: EffectResult = pendingText;
    for (const host of hosts) {
      const etcd = new LocalEtcdClient(memberOf(host, context));
      const client = `put-${++store.scriptedPuts}`;
      const operation = { type: 'put', key: `${kvPrefix}0`, value: client } as const;
      host.runTask('put', async () => {
        effect = true;
        facts.emit({ type: 'client-call', client, operation, node: host.name });
        facts.emit({ type: 'client-return', client, outcome: await outcomeOf(etcd, operation) });
      });
    }
    return { hosts, effect: () => effect, isHarmless: true };
  },
};
