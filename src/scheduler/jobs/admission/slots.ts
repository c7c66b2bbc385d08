import type { PodView } from '../../state/pod-view.ts';
import type { Member, Slot } from './pod-groups.ts';

/**
 * Gives each pod a free slot: the one planned for its name, or else for its requests, or else any. Returns false
 * and changes nothing if a pod is already bound, or if there are too few slots, as in a gang that was adopted with
 * pods missing.
 */
export function assignSlots(members: readonly Member[], slots: readonly Slot[]): boolean {
  const free = new Map<string, Slot>();
  for (const slot of slots) if (slot.member === undefined) free.set(slot.planned.name, slot);
  if (members.length > free.size || members.some(({ view }) => view.nodeName !== undefined)) return false;
  const take = (member: Member, slot: Slot | undefined): void => {
    if (slot === undefined) return;
    free.delete(slot.planned.name);
    slot.member = member;
    member.slot = slot;
  };
  for (const member of members) take(member, free.get(member.view.name));
  for (const member of members.filter(({ slot }) => slot === undefined)) {
    const left = [...free.values()];
    take(member, left.find(({ planned }) => haveSameRequests(planned, member.view)) ?? left[0]);
  }
  return true;
}

function haveSameRequests({ shape: a }: PodView, { shape: b }: PodView): boolean {
  return JSON.stringify([a.requests, a.gpu]) === JSON.stringify([b.requests, b.gpu]);
}
