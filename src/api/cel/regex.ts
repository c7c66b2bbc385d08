import { RE2JS, RE2JSSyntaxException } from 're2js';

import { memoized } from '../../base/memo.ts';
import { EvaluationError } from './failure.ts';

/** A compiled expression of RE2's syntax: time grows with the text only, whatever pattern a client sends. */
export interface Regex {
  /** Whether it is found anywhere in `text`. */
  test(text: string): boolean;
  /** The parts of `text` that it matches, at most `max`. */
  findAll(text: string, max: number): readonly string[];
}

/**
 * Patterns stand in schemas and rules and come again with every object.
 *
 * @throws EvaluationError with Go's sentence when the pattern is none
 */
export const compileRegex = memoized({ textsMax: 1000, lengthMax: 8192 }, (pattern): Regex => {
  const problem = regexProblem(pattern);
  if (problem !== undefined) throw new EvaluationError(problem);
  const compiled = RE2JS.compile(pattern);
  return {
    test: (text) => compiled.matcher(text).find(),
    findAll(text, max) {
      const matcher = compiled.matcher(text);
      const found: string[] = [];
      while (found.length < max && matcher.find()) found.push(matcher.group() ?? '');
      return found;
    },
  };
});

/** Why `pattern` is no regular expression, as Go says it. */
export function regexProblem(pattern: string): string | undefined {
  try {
    RE2JS.compile(pattern);
    return undefined;
  } catch (error) {
    if (!(error instanceof RE2JSSyntaxException)) throw error;
    return error.message;
  }
}
