/**
 * Names the gaps of a scenario's run, and applies `expect.accept` to them.
 *
 * Invariant: the name of a gap does not depend on the seed, on line numbers or on directories.
 */

import { gapText, isGap, noEffectText, type ItemEffect } from './effects.ts';

/** Something that a run has not tested. */
export interface Gap {
  /** The entry of `expect.accept` that accepts it. */
  readonly name: string;
  readonly text: string;
  /** Set if a part of the scenario had no effect. A sweep needs only one seed in which it has. */
  readonly isIdle?: true;
}

/** A position in a file, before a message or in parentheses. */
const location = /^[^;`]*?(?::\d+|\.ya?ml|\.json): | \([^()]*:\d+\)|^\S*\/\S*: /g;
/** The random characters that end the name of a pod. They have no vowel. */
const generatedSuffix = /(?<=\w-)[bcdfghjklmnpqrstvwxz24-9]{5}(?![\w-])/g;
/** A measured number, or that of a host. Ports and the indexes of fields identify the gap, so they stay. */
const variableNumber = /(?<=(?:^|(?<!port) |\b(?:agent|server|store)-))\d+(?:[.,]\d+)*/g;

/**
 * Returns the gap of a text of the form `LOCATION: SUBJECT; REMEDY`. Its name is the subject, with `*` for the parts
 * that differ between seeds. `file` is the scenario's own location.
 */
export function gapOf(text: string, file = ''): Gap {
  const message = text.startsWith(`${file}: `) ? text.slice(file.length + 2) : text;
  const [subject = ''] = message.replaceAll(location, '').split(/; |, because |\n/);
  return { name: subject.replaceAll(generatedSuffix, '*').replaceAll(variableNumber, '*'), text };
}

/** Returns the gap of each item that has one. Items that share a name are numbered in the order of the file. */
export function itemGaps(file: string, effects: readonly ItemEffect[]): ReadonlyMap<ItemEffect, Gap> {
  return new Map(
    effects.filter(isGap).map((item) => {
      const same = effects.filter(({ name }) => name === item.name).toSorted((a, b) => a.line - b.line);
      const subject = same.length === 1 ? item.name : `${item.name} (${same.indexOf(item) + 1})`;
      return [item, { name: `${subject} ${noEffectText(item)}`, text: gapText(file, item), isIdle: true }];
    }),
  );
}

/** An entry of `expect.accept` is the name of a gap, or a part of its text. */
export function accepts(entry: string, { name, text }: Gap): boolean {
  return entry === name || text.includes(entry);
}

export function isAccepted(gap: Gap, entries: readonly string[]): boolean {
  return entries.some((entry) => accepts(entry, gap));
}

/** Returns the fields of a report for the gaps that `entries` do not accept. */
export function openGapFields(
  all: readonly Gap[],
  entries: readonly string[],
): { readonly untested?: readonly string[]; readonly gaps?: readonly Gap[] } {
  const gaps = all.filter((gap) => !isAccepted(gap, entries));
  return gaps.length === 0 ? {} : { untested: gaps.map(({ text }) => text), gaps };
}
