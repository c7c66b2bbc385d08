import { compareMembers } from '../../src/raft/types.ts';
import type { ConfChangeStep, ConfState, MemberId } from '../../src/raft/types.ts';

/** A conf change for the naive model, in which the last step that mentions a member decides its role. */
export type Change =
  | { readonly kind: 'simple'; readonly steps: readonly ConfChangeStep[] }
  | { readonly kind: 'enter-joint'; readonly steps: readonly ConfChangeStep[]; readonly autoLeave: boolean }
  | { readonly kind: 'leave-joint' };

type TargetRole = 'voter' | 'learner' | 'nothing';

const targetRoles = { 'add-voter': 'voter', 'add-learner': 'learner', remove: 'nothing' } as const;

/** Returns the new configuration, or etcd's error message. */
export function naiveChange(before: ConfState, change: Change): ConfState | string {
  const outgoingBefore = before.votersOutgoing ?? [];
  const joint = outgoingBefore.length > 0;
  const roles = new Map<MemberId, TargetRole>();
  for (const member of before.learners) roles.set(member, 'learner');
  for (const member of before.learnersNext ?? []) roles.set(member, 'learner');
  for (const member of before.voters) roles.set(member, 'voter');
  if (change.kind === 'leave-joint')
    return joint ? after(roles, [], false) : "can't leave a non-joint config";
  if (joint) {
    return change.kind === 'simple'
      ? "can't apply simple config change in joint config"
      : 'config is already joint';
  }
  if (change.kind === 'enter-joint' && before.voters.length === 0) {
    return "can't make a zero-voter config joint";
  }
  for (const { type, member } of change.steps) roles.set(member, targetRoles[type]);
  const next = after(
    roles,
    change.kind === 'simple' ? [] : before.voters,
    change.kind === 'enter-joint' && change.autoLeave,
  );
  if (next.voters.length === 0) return 'removed all voters';
  if (change.kind === 'simple') {
    const changed = [...roles.keys()].filter(
      (member) => before.voters.includes(member) !== next.voters.includes(member),
    );
    if (changed.length > 1) return 'more than one voter changed without entering joint config';
  }
  return next;
}

function after(
  roles: ReadonlyMap<MemberId, TargetRole>,
  outgoing: readonly MemberId[],
  autoLeave: boolean,
): ConfState {
  const having = (role: TargetRole): MemberId[] =>
    [...roles.keys()].filter((member) => roles.get(member) === role).toSorted(compareMembers);
  const learnersNext = having('learner').filter((member) => outgoing.includes(member));
  return {
    voters: having('voter'),
    learners: having('learner').filter((member) => !outgoing.includes(member)),
    ...(outgoing.length > 0 && { votersOutgoing: outgoing }),
    ...(learnersNext.length > 0 && { learnersNext }),
    ...(autoLeave && { autoLeave: true }),
  };
}
