/** Learns what differs between fault-free runs, so that the comparison can ignore it. */

import { compareStrings } from '../../../../src/base/order.ts';
import { kindOf, type Checkpoint, type ObjectKey, type ObjectState } from './checkpoint.ts';
import { prefixesOf, type Fields } from './fields.ts';
import { globPattern } from './ignore-rules.ts';

/** Recognizes the names that a controller generates. */
export interface NameMasks {
  /** Keys in which `*` stands for a word that differs between runs. */
  readonly masks: readonly ObjectKey[];
  /** The keys that every run has, although they fit a mask. */
  readonly exceptions: readonly ObjectKey[];
}

export interface Noise extends NameMasks {
  /** The objects whose number differs. */
  readonly counts: readonly ObjectKey[];
  /** The paths at and below which values differ. */
  readonly fields: Readonly<Record<ObjectKey, readonly string[]>>;
}

/** The objects that share a key. Each field has the sorted values of all of them. */
export interface ObjectGroup extends Omit<ObjectState, 'key' | 'isOld'> {
  readonly count: number;
}

const separators = /([-./: ])/;
const word = '[^-./: ]*';

/** Returns a function that replaces the generated words of a key with `*`. */
export function maskerOf({ masks, exceptions }: NameMasks): (key: ObjectKey) => ObjectKey {
  const patterns = masks.map((mask) => globPattern(mask, word));
  return (key) =>
    exceptions.includes(key) ? key : (masks[patterns.findIndex((one) => one.test(key))] ?? key);
}

export function groupObjects(
  objects: readonly ObjectState[],
  mask: (key: ObjectKey) => ObjectKey,
): Record<ObjectKey, ObjectGroup> {
  const members = Map.groupBy(objects, ({ key }) => mask(key));
  return Object.fromEntries(
    [...members].map(([key, group]) => [
      key,
      {
        count: group.length,
        fields: mergeFields(group.map(({ fields }) => fields)),
        isWritten: group.some(({ isWritten }) => isWritten),
        isDerived: group.every(({ isDerived }) => isDerived),
        isInstalled: group.every(({ isInstalled }) => isInstalled),
        ...(group.every(({ isRestored }) => isRestored) && { isRestored: true as const }),
      },
    ]),
  );
}

function mergeFields(all: readonly Fields[]): Fields {
  if (all.length === 1) return all[0]!;
  const valuesOf = (path: string) => all.flatMap((fields) => fields[path] ?? []).toSorted(compareStrings);
  return Object.fromEntries(pathsOf(all).map((path) => [path, valuesOf(path).join(' | ')]));
}

export function pathsOf(all: readonly Fields[]): readonly string[] {
  return [...new Set(all.flatMap((fields) => Object.keys(fields)))];
}

/** `runs` are the checkpoints of complete, fault-free runs of the same changes. */
export function learnNoise(runs: readonly (readonly Checkpoint[])[]): Noise {
  const names = learnNames(runs.map((run) => new Set(run.at(-1)?.seen)));
  const mask = maskerOf(names);
  const counts = new Set<ObjectKey>();
  const fields: Record<ObjectKey, readonly string[]> = {};
  for (const i of runs[0]!.keys()) {
    const states = runs.map((run) => groupObjects(run[i]!.objects, mask));
    for (const key of new Set(states.flatMap((state) => Object.keys(state)))) {
      const groups = states.flatMap((state) => state[key] ?? []);
      if (groups.every(({ isDerived }) => isDerived)) continue;
      if (states.some((state) => state[key]?.count !== groups[0]!.count)) counts.add(key);
      const paths = [...(fields[key] ?? []), ...varyingPaths(groups.map((group) => group.fields))];
      if (paths.length > 0) fields[key] = [...new Set(paths)];
    }
  }
  return { ...names, counts: [...counts], fields };
}

/** Masks each name that only some runs have, where it differs from the most similar name of another run. */
function learnNames(runs: readonly ReadonlySet<ObjectKey>[]): NameMasks {
  const isStable = (key: ObjectKey): boolean => runs.every((run) => run.has(key));
  const unstable = runs.map((run) => [...run].filter((key) => !isStable(key)));
  const masks = new Set<ObjectKey>();
  for (const [i, keys] of unstable.entries()) {
    for (const key of keys) {
      const others = unstable.flatMap((ofRun, j) => (runs[j]!.has(key) ? [] : ofRun));
      const candidates = others
        .filter((other) => !runs[i]!.has(other))
        .flatMap((other) => maskBetween(key, other));
      const [best] = candidates.toSorted((a, b) => wildcardsIn(a) - wildcardsIn(b));
      if (best !== undefined) masks.add(best);
    }
  }
  // A general mask comes first, so that one kind of name has one key.
  const sorted = [...masks].toSorted((a, b) => wildcardsIn(b) - wildcardsIn(a) || compareStrings(a, b));
  const mask = maskerOf({ masks: sorted, exceptions: [] });
  return { masks: sorted, exceptions: [...runs[0]!].filter((key) => isStable(key) && mask(key) !== key) };
}

function maskBetween(a: ObjectKey, b: ObjectKey): readonly ObjectKey[] {
  const [left, right] = [a.split(separators), b.split(separators)];
  if (kindOf(a) !== kindOf(b) || left.length !== right.length) return [];
  if (left.some((part, i) => i % 2 === 1 && part !== right[i])) return [];
  return [left.map((part, i) => (part === right[i] ? part : '*')).join('')];
}

function wildcardsIn(mask: ObjectKey): number {
  return mask.split('*').length;
}

function varyingPaths(runs: readonly Fields[]): readonly string[] {
  const varying = pathsOf(runs).filter((path) => runs.some((fields) => fields[path] !== runs[0]![path]));
  if (varying.length === 0) return [];
  const prefixes = runs.map((fields) => new Set(Object.keys(fields).flatMap(prefixesOf)));
  /** Returns the map or list in which `path` goes through a key that only one run has. */
  const parentOf = (path: string): { readonly parent: string; readonly run: number } | undefined => {
    const steps = prefixesOf(path);
    const index = steps.findIndex((step) => prefixes.filter((all) => all.has(step)).length === 1);
    return index > 0 ? { parent: steps[index - 1]!, run: runs.findIndex((one) => path in one) } : undefined;
  };
  const parents = varying.map(parentOf);
  // If several runs have keys of their own there, the keys are generated, and the next run has yet others.
  return varying.map((path, i) => {
    const own = parents[i];
    const isGenerated = parents.some((other) => other?.parent === own?.parent && other?.run !== own?.run);
    return own !== undefined && isGenerated ? own.parent : path;
  });
}
