/** Turns the conditions of source files into bugs that can be switched on, like those of a blind set. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { Instrumenter } from '@stryker-mutator/instrumenter';

import { packageDirectory } from '../../../src/host/program.ts';
import type { Mutant } from '../mutant.ts';

type Logger = ConstructorParameters<typeof Instrumenter>[0];

const silent = new Proxy({} as Logger, { get: () => () => false });

/** Returns the edits that plant two bugs for most conditions, and a name for each that says where it is. */
export async function plantConditions(
  files: readonly string[],
): Promise<{ readonly edits: Mutant['edits']; readonly names: readonly string[] }> {
  const names: string[] = [];
  const edits = [];
  for (const file of files) {
    const source = readFileSync(join(packageDirectory, file), 'utf8');
    const characters = source.split('');
    // An inner condition is wrapped before the one that contains it.
    for (const { start, end, place, value } of (await conditionsOf(file, source)).toReversed()) {
      const name = `${file}:${place}: ${source.slice(start, end).replaceAll(/\s+/g, ' ')} is always ${value}`;
      const guard = `!!actual !== ${value} && plantedBug(${JSON.stringify(name)})`;
      characters[start] = `((actual) => (${guard} ? ${value} : actual))(${characters[start]}`;
      characters[end - 1] += ')';
      names.push(name);
    }
    edits.push({ file, find: source, replace: characters.join('') });
  }
  return { edits, names };
}

/** Stryker's own switches are not used, because they do not report whether a mutant has changed a decision. */
async function conditionsOf(name: string, content: string) {
  const { mutants } = await new Instrumenter(silent).instrument([{ name, content, mutate: true }], {
    plugins: null,
    excludedMutations: [],
    ignorers: [],
    legacyDecorators: false,
  });
  const lineStarts = [...content.matchAll(/^/gm)].map(({ index }) => index);
  return mutants
    .filter((one) => one.mutatorName === 'ConditionalExpression' && /^(true|false)$/.test(one.replacement))
    .map(({ location: { start, end }, replacement }) => ({
      start: lineStarts[start.line]! + start.column,
      end: lineStarts[end.line]! + end.column,
      place: `${start.line + 1}:${start.column + 1}`,
      value: replacement,
    }));
}
