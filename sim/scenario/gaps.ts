/** Turns the items of a scenario that had no effect into gaps, and applies `expect.accept`. */

import { essential, isGapAccepted, remedyField, type Gap } from '../manifests/gap.ts';
import { isGap, type ItemEffect } from './effects.ts';
import type { RunDifference } from './report.ts';

/** Returns the gap of each item that has one. Items that share a name are numbered in the order of the file. */
export function itemGaps(file: string, effects: readonly ItemEffect[]): ReadonlyMap<ItemEffect, Gap> {
  const needed = essentialItems(effects);
  return new Map(
    effects.filter(isGap).map((item) => {
      const { kind, name, line, reason } = item;
      const same = effects.filter((one) => one.name === name).toSorted((a, b) => a.line - b.line);
      const number = same.length === 1 ? '' : ` (${same.indexOf(item) + 1})`;
      const result = kind === 'expectation' ? 'was not exercised' : 'had no effect';
      const subject = `${name} ${result}`;
      const text = `${file}:${line}: ${subject}: ${reason}`;
      const gap: Gap = {
        id: `${name}${number} ${result}`,
        subject,
        text,
        ...remedyField(reason),
        isIdle: true,
      };
      return [item, needed.includes(item) ? essential(gap) : gap];
    }),
  );
}

/** A run has measured nothing if none of its clients took effect, or if none of its expectations was exercised. */
function essentialItems(effects: readonly ItemEffect[]): readonly ItemEffect[] {
  const clients = effects.filter(({ kind, name }) => kind === 'workload' && name !== 'health');
  const expectations = effects.filter(({ kind }) => kind === 'expectation');
  return [clients, expectations].filter((items) => !items.some(({ tookEffect }) => tookEffect)).flat();
}

/** Returns the fields of a report for the gaps that `entries` do not accept. */
export function openGapFields(
  all: readonly Gap[],
  entries: readonly string[],
): { readonly untested?: readonly string[]; readonly gaps?: readonly Gap[] } {
  const gaps = all.filter((gap) => !isGapAccepted(gap, entries));
  return gaps.length === 0 ? {} : { untested: gaps.map(({ text }) => text), gaps };
}

/** Reports what each entry of `expect.accept` has accepted, or that it matches no gap. */
export function acceptances(all: readonly Gap[], entries: readonly string[]): readonly RunDifference[] {
  const unacceptable = new Set(all.filter(({ isEssential }) => isEssential).map(({ id }) => id));
  return entries
    .filter((entry) => !unacceptable.has(entry))
    .map((entry) => {
      const name = `accept ${entry}`;
      const texts = all.filter((gap) => isGapAccepted(gap, [entry])).map(({ text }) => text);
      return texts.length > 0
        ? { name, text: `accepted "${entry}": ${texts.join('; ')}` }
        : {
            name,
            text: `"${entry}" in \`accept\` matches no gap; write a whole ID, or remove it`,
            isUnused: true,
          };
    });
}
