/**
 * Estimates which test files concern a change. The import graph cannot, because nearly every test imports the
 * simulator or starts the whole program. So this searches the tests for the words of the changed paths.
 */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { root } from './projects.ts';

/** A test is related if it shares one term that at most 50 tests have, or several more common ones. */
const scoreMin = 1 / 50;

function wordsOf(text: string): string[] {
  const words = text.match(/[A-Z]?[a-z][a-z\d]+/g) ?? [];
  return words.map((word) => word.toLowerCase().replace(/s$/, ''));
}

function termsOf(path: string, text: string, imports: readonly string[]): string[] {
  return [
    ...wordsOf(path).map((word) => `path ${word}`),
    ...wordsOf(text).map((word) => `text ${word}`),
    ...imports.map((file) => `import ${file}`),
  ];
}

export class TestIndex {
  readonly #testsByTerm = new Map<string, string[]>();

  constructor(tests: readonly string[]) {
    for (const test of tests) {
      const text = readFileSync(join(root, test), 'utf8');
      const imports = [...text.matchAll(/ from '(\.[^']+)'/g)].map(([, path]) => join(dirname(test), path!));
      for (const term of new Set(termsOf(test, text, imports)))
        this.#testsByTerm.getOrInsert(term, []).push(test);
    }
  }

  /** Returns the related tests with their shares, whose sum is 1. A term counts less the more tests have it. */
  findRelated(changed: readonly string[]): Map<string, number> {
    const sources = changed.filter((path) => !path.endsWith('.test.ts'));
    const scores = new Map<string, number>();
    for (const term of new Set(sources.flatMap((path) => termsOf(path, path, [path])))) {
      const tests = this.#testsByTerm.get(term) ?? [];
      for (const test of tests) scores.set(test, (scores.get(test) ?? 0) + 1 / tests.length);
    }
    const related = [...scores].filter(([, score]) => score >= scoreMin);
    const total = related.reduce((sum, [, score]) => sum + score, 0);
    return new Map(related.map(([test, score]) => [test, score / total]));
  }
}
