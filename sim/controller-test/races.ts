/**
 * Finds races that need no fault. Seeds differ in timing and in random values. A random value changes a name or a
 * field, but rarely how many objects or list items there are, so only those numbers are compared.
 */

import type { RunRecord } from '../scenario/controller-run/run-record.ts';
import { kindOf, type Checkpoint } from '../scenario/controller-run/state/checkpoint.ts';
import type { Symptom } from '../scenario/controller-run/state/symptom.ts';

interface Race {
  readonly seed: number;
  readonly change: number;
  readonly symptoms: readonly Symptom[];
}

/** An item of a list of maps in a spec. A status often lists what has happened, which may vary. */
const listItem = /^(spec[^[]*)\[[^\]]*\](?=\.)/;

/** Returns the first difference between the fault-free `records`, which are by seed. */
export function findRace(records: ReadonlyMap<number, RunRecord>): Race | undefined {
  const [first, ...others] = records;
  const [firstSeed, { checkpoints }] = first!;
  for (const [i, usual] of checkpoints.entries()) {
    for (const [seed, record] of others) {
      const other = record.checkpoints[i];
      if (other === undefined || usual.isBlocked || other.isBlocked) continue;
      const symptoms = [...differences(usual, other)].map(({ kind, field, counts }): Symptom => {
        const items = field === undefined ? '' : `items in ${field} of all `;
        return {
          type: 'race',
          object: `${kind} *`,
          ...(field !== undefined && { field }),
          message: `the number of ${items}${kind} objects is ${counts[1]} with seed ${seed}, but ${counts[0]} with seed ${firstSeed}`,
        };
      });
      if (symptoms.length > 0) return { seed, change: usual.change, symptoms };
    }
  }
  return undefined;
}

function* differences(
  ...pair: readonly [Checkpoint, Checkpoint]
): Iterable<{ readonly kind: string; readonly field?: string; readonly counts: readonly number[] }> {
  const written = pair.flatMap(({ objects }) => objects).filter(({ isWritten }) => isWritten);
  for (const kind of new Set(written.map(({ key }) => kindOf(key)))) {
    const ofKind = pair.map(({ objects }) => objects.filter(({ key }) => kindOf(key) === kind));
    const created = ofKind.map((all) => all.filter(({ isInstalled }) => !isInstalled).length);
    if (created[0] !== created[1]) yield { kind, counts: created };
    // An installed object is listed only in the runs that have changed it, so the items of the others are unknown.
    if (ofKind[0]!.length !== ofKind[1]!.length) continue;
    const lists = ofKind.map((all) => all.flatMap(({ fields }) => listsOfItems(Object.keys(fields))));
    for (const field of new Set(lists.flat())) {
      const counts = lists.map((all) => all.filter((one) => one === field).length);
      if (counts[0] !== counts[1]) yield { kind, field, counts };
    }
  }
}

/** Returns the path of a list once for each of its items. */
function listsOfItems(paths: readonly string[]): readonly string[] {
  const matches = paths.map((path) => listItem.exec(path)).filter((match) => match !== null);
  return [...new Map(matches.map(([item, list]) => [item, list!])).values()];
}
