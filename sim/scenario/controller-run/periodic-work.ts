/** Distinguishes work on a schedule, which is intended, from a loop in which each write causes the next. */

import { prefixesOf } from './state/fields.ts';

/** A change that the comparison would notice. */
export interface Activity {
  readonly kind: string;
  readonly name: string;
  readonly atMillis: number;
  /** The changed fields. Empty if the object was created or removed. */
  readonly fields: readonly string[];
}

/**
 * The shortest pauses of periodic work, just below 1 s and 10 s. A loop that replaces objects also has pauses, while
 * it waits for pods.
 */
const pauseMillisMin = { field: 900, object: 9000 };

/** Returns the `--ignore` rules that cover what recurs in `activity`, or none if a part of that is a loop. */
export function periodicRules(activity: readonly Activity[]): readonly string[] {
  const rules = new Set<string>();
  const replaced = new Set<string>();
  const objectOf = ({ kind, name }: Activity): string => `${kind}/${name}`;
  const lifecycle = activity.filter(({ fields }) => fields.length === 0);
  for (const [kind, all] of Map.groupBy(lifecycle, (one) => one.kind)) {
    if (!recurs(all)) continue;
    if (!isPaced(all, pauseMillisMin.object)) return [];
    for (const one of all) replaced.add(objectOf(one));
    for (const [, similar] of Map.groupBy(all, ({ name }) => name.replace(/[-.\d].*/, '')))
      rules.add(`${kind}/${namePattern(similar.map(({ name }) => name))}`);
  }
  for (const [object, updates] of Map.groupBy(activity, objectOf)) {
    if (replaced.has(object)) continue;
    for (const [field, all] of recurringFields(updates)) {
      // Each change of a pod template replaces the pods.
      if (!isPaced(all, pauseMillisMin.field) || field.startsWith('spec.template')) return [];
      rules.add(`${all[0]!.kind}:${field}`);
    }
  }
  return [...rules];
}

/** Yields the fields that change repeatedly, and the lists and maps that keep getting new entries. */
function* recurringFields(updates: readonly Activity[]): Iterable<readonly [string, readonly Activity[]]> {
  let changes = updates.flatMap((update) =>
    update.fields.map((field) => ({ ...update, prefixes: prefixesOf(field.replace(/\[\d+\].*/, '')) })),
  );
  for (
    let depth = changes.reduce((max, { prefixes }) => Math.max(max, prefixes.length), 0);
    depth > 0;
    depth--
  ) {
    const groups = [...Map.groupBy(changes, ({ prefixes }) => prefixes[depth - 1] ?? '')];
    const recurring = groups.filter(([field, all]) => field !== '' && recurs(all));
    yield* recurring;
    changes = groups.flatMap((group) => (recurring.includes(group) ? [] : group[1]));
  }
}

function pausesOf(activity: readonly Activity[]): readonly number[] {
  const times = [...new Set(activity.map(({ atMillis }) => atMillis))].toSorted((a, b) => a - b);
  return times.slice(1).map((time, i) => time - times[i]!);
}

function recurs(activity: readonly Activity[]): boolean {
  return pausesOf(activity).length >= 2;
}

/** Reports whether most of the time is spent in pauses of at least `millis`. */
function isPaced(activity: readonly Activity[], millis: number): boolean {
  return pausesOf(activity).reduce((balance, pause) => balance + (pause >= millis ? pause : -pause), 0) > 0;
}

/** Returns a pattern that also matches the next name of a series, such as `backup-*`. */
function namePattern(names: readonly string[]): string {
  let prefix = names[0]!;
  if (names.every((name) => name === prefix)) return prefix;
  for (const name of names) while (!name.startsWith(prefix)) prefix = prefix.slice(0, -1);
  return `${prefix.replace(/(?<=[-.])[^-.]*$/, '').replace(/\d[\d.-]*$/, '')}*`;
}
