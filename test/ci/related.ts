/**
 * Estimates which test files concern a change. The full import graph is too broad, because nearly every test imports
 * the simulator or starts the whole program.
 */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { root } from './projects.ts';

const genericWords = new Set(['test', 'ts', 'slow', 'system', 'and', 'for']);

function wordsOf(path: string): string[] {
  const words = path.split(/[/.-]/).filter((word) => !genericWords.has(word));
  return words.map((word) => word.replace(/s$/, ''));
}

function readImports(file: string): string[] {
  const matches = readFileSync(join(root, file), 'utf8').matchAll(/ from '(\.[^']+)'/g);
  return [...matches].map(([, path]) => join(dirname(file), path!));
}

/**
 * Returns the related tests, the closest first. Changed tests lead. Another is related if it imports a changed file,
 * or if its path shares a word with one. An import or a word counts less the more tests have it.
 */
export function rankRelated(tests: readonly string[], changed: readonly string[]): string[] {
  const changedTerms = new Set([...changed, ...changed.flatMap(wordsOf)]);
  const matches = tests.map((file) => ({
    file,
    terms: [...new Set([...readImports(file), ...wordsOf(file)])].filter((term) => changedTerms.has(term)),
  }));
  const weightOf = (term: string): number => 1 / matches.filter(({ terms }) => terms.includes(term)).length;
  const others = matches
    .filter(({ file, terms }) => terms.length > 0 && !changed.includes(file))
    .map(({ file, terms }) => ({ file, score: terms.reduce((sum, term) => sum + weightOf(term), 0) }))
    .toSorted((a, b) => b.score - a.score);
  return [...tests.filter((file) => changed.includes(file)), ...others.map(({ file }) => file)];
}
