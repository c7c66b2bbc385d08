/** The gaps of a controller test. Their IDs do not depend on seeds or on how far a search got. */

import { errorKeyOf } from '../scenario/controller-run/reconcile-errors.ts';
import { createGap, essential, type Gap, type GapParts } from '../manifests/gap.ts';

/** An error with which reconciles keep failing, even without faults. */
export interface SearchWarning {
  readonly type: 'keeps-failing';
  readonly message: string;
  /** The numbers of the changes after which it occurs. */
  readonly changes: readonly number[];
}

export interface SearchGap extends Gap {
  readonly isAccepted?: true;
}

/** The name of the gap for faults that no run reached, or for which the time ran out. */
export const untriedFaults = 'some-faults';

export function minorGap(
  name: string,
  subject: string,
  parts?: Pick<GapParts, 'cause' | 'remedy'>,
): SearchGap {
  return createGap({ id: `untested/${name}`, subject, ...parts, isMinor: true });
}

/** A controller that only writes a status has no creations, but that status is compared, so its gap can be accepted. */
export function majorGaps(
  injectedFaults: number,
  { hasWrites, hasCreations }: { readonly hasWrites: boolean; readonly hasCreations: boolean },
): readonly SearchGap[] {
  const faults = createGap({ id: 'untested/faults', subject: 'no fault happened' });
  const creations = createGap({
    id: 'untested/creations',
    subject: 'nothing that the controller creates was compared',
  });
  return [
    ...(injectedFaults === 0 ? [essential(faults)] : []),
    ...(hasCreations ? [] : [hasWrites ? creations : essential(creations)]),
  ];
}

/** A warning is also a gap, because the code after a step that always fails has not been tested. */
export function warningGap({ type, message, changes }: SearchWarning): SearchGap {
  return minorGap(
    `${type}/${errorKeyOf(message).replaceAll(/\W+/g, '-')}`,
    `${type}: ${message}\n  reconciles keep failing after change ${changes.join(', ')} even without faults, so the code after that step is not tested`,
  );
}

export function untriedGaps(
  faults: readonly { readonly kind: string; readonly tried: number; readonly total: number }[],
): readonly SearchGap[] {
  const sum = (key: 'tried' | 'total'): number => faults.reduce((count, one) => count + one[key], 0);
  const counts = faults.map(({ kind, tried, total }) => `${kind} ${tried} of ${total}`).join(', ');
  return sum('tried') < sum('total')
    ? [minorGap(untriedFaults, `tried only ${sum('tried')} of ${sum('total')} faults (${counts})`)]
    : [];
}

export function openSearchGaps({
  namedGaps,
}: {
  readonly namedGaps: readonly SearchGap[];
}): readonly SearchGap[] {
  return namedGaps.filter(({ isAccepted }) => isAccepted !== true);
}
