/** Compares the checkpoints of a run with those of the fault-free runs. */

import { compareStrings } from '../../../../src/base/order.ts';
import { kindOf, type Checkpoint, type ObjectKey } from './checkpoint.ts';
import { isWithin, timeText, type Fields } from './fields.ts';
import { groupObjects, maskerOf, pathsOf, type ObjectGroup } from './noise.ts';
import { expectedAt, survivorsOf, type Reference } from './reference.ts';
import { sortSymptoms, type Symptom } from './symptom.ts';

const shownCharactersMax = 80;

/** Returns what is wrong at the last of `checkpoints`. */
export function compareCheckpoint(
  checkpoints: readonly Checkpoint[],
  reference: Reference,
): readonly Symptom[] {
  const checkpoint = checkpoints.at(-1)!;
  const { objects: expected, isBlocked } = expectedAt(reference, checkpoint.change) ?? {};
  if (expected === undefined) return [];
  const { noise } = reference;
  const mask = maskerOf(noise);
  const actual = groupObjects(checkpoint.objects, mask);
  const seen = new Set(checkpoint.seen.map(mask));
  const hasSkippedState = checkpoints.some(({ changes }) => changes.length > 1);
  const deleted = wrongDeletions(checkpoint, reference).filter(
    (key) => (expected[key] ?? actual[key]) !== undefined,
  );
  const symptoms: Symptom[] = deleted.map((object) => ({
    type: 'wrongly-deleted',
    object,
    message: `the controller deleted ${object}, which it keeps without faults`,
  }));
  if (isBlocked ?? checkpoint.isBlocked) return sortSymptoms(symptoms);
  for (const object of new Set([...Object.keys(expected), ...Object.keys(actual)])) {
    const [want, got] = [expected[object], actual[object]];
    const groups = [want, got].filter((group) => group !== undefined);
    const isWritten = groups.some((group) => group.isWritten);
    const isRepresented = !isWritten && groups.every(({ isDerived }) => isDerived);
    if (isRepresented || deleted.includes(object)) continue;
    if (want?.count === got?.count) {
      // The reference has no fields of a derived object that the controller does not write.
      if (!want!.isDerived || want!.isWritten)
        symptoms.push(
          ...compareFields(object, want!, got!, [
            ...(noise.fields[object] ?? []),
            ...(hasSkippedState ? timesOf(want!) : []),
            ...(checkpoint.isDeletedEarly ? unfinishedPaths(want!, got!) : []),
          ]),
        );
      continue;
    }
    if (groups.every(({ isRestored }) => isRestored)) continue;
    if (checkpoint.isDeletedEarly && (got?.count ?? 0) < (want?.count ?? 0)) continue;
    // Claims outlive the replicas that they were created for, so a run that skipped those replicas has none.
    const isLeftover = !isWritten || kindOf(object) === 'PersistentVolumeClaim';
    if (noise.counts.includes(object) || (hasSkippedState && isLeftover && !seen.has(object))) continue;
    symptoms.push(compareCounts(object, want, got));
  }
  return sortSymptoms([
    ...symptoms,
    ...surplusOf(checkpoint, reference),
    ...skippedReplacements(checkpoint, reference),
  ]);
}

/** Returns the fields of a retained object that depend on how far the controller came before an early deletion. */
function unfinishedPaths(want: ObjectGroup, got: ObjectGroup): readonly string[] {
  if (want.isRestored) return [];
  if ('metadata.deletionTimestamp' in want.fields) return pathsOf([want.fields, got.fields]);
  return ['status', ...Object.keys(want.fields)];
}

/** Finds objects that look right but are outdated, such as a pod that has read the previous configuration. */
function* skippedReplacements(checkpoint: Checkpoint, reference: Reference): Iterable<Symptom> {
  // Two changes that meet can cancel each other.
  if (checkpoint.changes.length !== 1) return;
  const survivors = survivorsOf(checkpoint, maskerOf(reference.noise));
  for (const object of expectedAt(reference, checkpoint.change)!.replacements ?? []) {
    if (!survivors.has(object)) continue;
    yield {
      type: 'not-replaced',
      object,
      message: `${object} is kept, but every run without faults replaces it`,
    };
  }
}

/** Finds duplicates that the controller has removed again. The state does not show them, but they may have run. */
function* surplusOf({ change, turnover }: Checkpoint, reference: Reference): Iterable<Symptom> {
  const { turnover: usual, objects } = expectedAt(reference, change)!;
  if (turnover === undefined || usual === undefined) return;
  const mask = maskerOf(reference.noise);
  for (const object of Object.keys(objects).filter((key) => key.includes('*'))) {
    const count = (keys: readonly ObjectKey[]): number => keys.filter((key) => mask(key) === object).length;
    const [created, needed] = [count(turnover.create), count(usual.create)];
    if (needed === 0 || created <= needed || count(turnover.delete) <= count(usual.delete)) continue;
    const message = `the controller created ${created} of ${object}, but ${needed} without faults, and then deleted the surplus`;
    yield { type: 'surplus', object, message };
  }
}

/** Returns the fields such as `lastScaleTime`, which a run lacks if it has skipped the change that sets them. */
function timesOf({ fields }: ObjectGroup): readonly string[] {
  return Object.keys(fields).filter(
    (path) => fields[path] === timeText && path !== 'metadata.deletionTimestamp',
  );
}

/**
 * Returns the deletions that no fault-free run has during the same changes. Objects with generated names are
 * interchangeable, so a controller may delete any of them to remove a duplicate.
 */
function wrongDeletions({ changes, deletions }: Checkpoint, reference: Reference): readonly ObjectKey[] {
  const usual = new Set(changes.flatMap((change) => expectedAt(reference, change)?.deletions ?? []));
  // The controller may remove what the garbage collector would have removed in a state that the run has skipped.
  const states = changes.map((change) => expectedAt(reference, change)?.objects ?? {});
  const isReplaced = (key: ObjectKey): boolean =>
    states.some((state) => key in state) && states.some((state) => !(key in state));
  return deletions
    .map(maskerOf(reference.noise))
    .filter((key) => !key.includes('*') && !usual.has(key) && !isReplaced(key));
}

function compareCounts(
  object: ObjectKey,
  want: ObjectGroup | undefined,
  got: ObjectGroup | undefined,
): Symptom {
  if ((want ?? got)!.isInstalled) {
    const [did, does] = want === undefined ? ['changed', 'does not'] : ['did not change', 'does'];
    return {
      type: 'differs',
      object,
      message: `the controller ${did} ${object}; without faults, it ${does}`,
    };
  }
  if (got === undefined) return { type: 'missing', object, message: `${object} is missing` };
  if (want === undefined) {
    const state = 'metadata.deletionTimestamp' in got.fields ? 'is stuck terminating' : 'is left behind';
    return { type: 'leaked', object, message: `${object} ${state}` };
  }
  const message = `there are ${got.count} of ${object}, but ${want.count} without faults`;
  return { type: got.count > want.count ? 'leaked' : 'missing', object, message };
}

function compareFields(
  object: ObjectKey,
  want: ObjectGroup,
  got: ObjectGroup,
  ignored: readonly string[],
): readonly Symptom[] {
  return pathsOf([want.fields, got.fields])
    .filter((path) => want.fields[path] !== got.fields[path] && !ignored.some((one) => isWithin(path, one)))
    .filter((path) => !isReordered(path, want.fields, got.fields))
    .map((field) => {
      const isSecret = kindOf(object) === 'Secret' && isWithin(field, 'data');
      const [actual, usual] = [got.fields[field], want.fields[field]];
      const detail = isSecret
        ? 'differs from its value without faults'
        : `is ${excerpt(actual, usual)}, but ${excerpt(usual, actual)} without faults`;
      return { type: 'differs', object, field, message: `${field} of ${object} ${detail}` };
    });
}

/** Reports whether `path` is in a list, such as the taints of a node, that has the same items in another order. */
function isReordered(path: string, want: Fields, got: Fields): boolean {
  const list = /^.*?(?=\[\d+\]\.)/.exec(path)?.[0];
  if (list === undefined) return false;
  const textOf = (fields: Fields): string => {
    const paths = Object.keys(fields)
      .filter((one) => isWithin(one, list))
      .toSorted(compareStrings);
    return [...Map.groupBy(paths, (one) => one.slice(0, one.indexOf(']', list.length)))]
      .map(([item, all]) => JSON.stringify(all.map((one) => [one.slice(item.length), fields[one]])))
      .toSorted(compareStrings)
      .join();
  };
  return textOf(want) === textOf(got);
}

/** Quotes a value. Of a long one, it shows the part where it starts to differ from `other`. */
function excerpt(value: string | undefined, other = ''): string {
  if (value === undefined) return 'unset';
  if (value.length <= shownCharactersMax) return JSON.stringify(value);
  let common = 0;
  while (common < value.length && value[common] === other[common]) common++;
  const start = Math.max(0, common - shownCharactersMax / 4);
  const end = start + shownCharactersMax;
  return JSON.stringify(`${start > 0 ? '…' : ''}${value.slice(start, end)}${end < value.length ? '…' : ''}`);
}
