import { RE2JS, RE2JSException, RE2Set } from 're2js';

import { chargeOnce } from '../validation/work-budget.ts';
import { spend } from './effort.ts';
import { EvaluationError } from './failure.ts';
import { RegexSearch } from './regex-search.ts';

/** A compiled RE2 expression. Matching takes time linear in the text, whatever the pattern. */
export interface Regex {
  /** Reports whether the pattern matches anywhere in `text`. */
  test(text: string): boolean;
  /** Returns up to `max` matches in `text`. */
  findAll(text: string, max: number): readonly string[];
}

/**
 * The maximum program size. `a{1000}` has a thousand steps, each of which takes microseconds to compile and
 * about 100 bytes.
 */
const stepsMax = 50_000;
const cachedStepsMax = 500_000;
/** The fixed overhead of a cached pattern, in steps. */
const cachedStepsMin = 200;
const emptyPatternSteps = 5;
const compileEffortPerStep = 30;
/** In the worst case, every step is active at every character. */
const matchEffortPerStep = 0.02;
/** The charge to the work budget per compiled step. */
const compileWorkPerStep = 8;

/** Compiled patterns are cached, because those in schemas and rules are used for every object. */
const cache = new Map<string, { readonly regex: Regex; readonly work: number }>();
let cachedSteps = 0;

/**
 * Compiles a pattern.
 *
 * @throws EvaluationError with Go's message if the pattern is invalid
 */
export function compileRegex(pattern: string): Regex {
  const known = cache.get(pattern);
  if (known !== undefined) {
    chargeOnce(pattern, known.work);
    return known.regex;
  }
  const steps = stepsOf(pattern);
  const weight = steps + classStepsOf(pattern);
  if (weight > stepsMax) throw new EvaluationError('error parsing regexp: expression too large');
  const work = (weight + emptyPatternSteps) * compileWorkPerStep;
  chargeOnce(pattern, work);
  spend(weight * compileEffortPerStep);
  const regex = regexOf(pattern, steps);
  if (cachedSteps > cachedStepsMax) {
    cache.clear();
    cachedSteps = 0;
  }
  cache.set(pattern, { regex, work });
  cachedSteps += cachedStepsMin + weight + pattern.length;
  return regex;
}

/** Returns Go's error message if `pattern` is not a valid regular expression. */
export function regexProblem(pattern: string): string | undefined {
  try {
    compileRegex(pattern);
    return undefined;
  } catch (error) {
    if (!(error instanceof EvaluationError)) throw error;
    return error.message;
  }
}

function regexOf(pattern: string, steps: number): Regex {
  const search = compiling(() => searchOf(pattern));
  let compiled: RE2JS | undefined;
  const effort = steps * matchEffortPerStep;
  return {
    test: (text) => search.finds(text),
    findAll(text, max) {
      if (!search.finds(text)) return [];
      // The empty group disables the library's optimization for patterns that start with ^, which is cubic in
      // the pattern length.
      compiled ??= compiling(() => RE2JS.compile(`()${pattern}`));
      const matcher = compiled.matcher(text);
      const found: string[] = [];
      for (let end = 0; found.length < max; end = matcher.end()) {
        // Each search can scan the rest of the text before it returns a short match.
        spend(1 + (text.length - end) * effort);
        if (!matcher.find()) break;
        // Go ignores an empty match directly after the previous match.
        if (found.length === 0 || matcher.end() > end) found.push(matcher.group() ?? '');
      }
      return found;
    },
  };
}

function searchOf(pattern: string): RegexSearch {
  const set = new RE2Set();
  set.add(pattern);
  set.compile();
  return new RegexSearch(set.prog);
}

function compiling<T>(compile: () => T): T {
  try {
    return compile();
  } catch (error) {
    throw error instanceof RE2JSException ? new EvaluationError(error.message) : error;
  }
}

/**
 * Matches one token of a pattern: flags, a quoted run, an escape, a class, a repeat count or one character.
 */
const piece =
  /\(\?[-\w]*\)|\\Q[^]*?(?:\\E|$)|\\[pPx]\{\w*\}|\\[^]|\[\^?\]?(?:\[:\^?\w+:\]|\\[^]|[^\]])*\]?|\{(\d+)(?:,(\d*))?\}|[^]/g;
/** Tokens that are not operands. A repeat count after one applies to the preceding operand. */
const noOperand = /^(?:[*+?]|\(\?.*|\\Q\\E)$/;
/**
 * With case folding, the compiler visits every character of a range, and a range beyond Latin-1 can have
 * 100,000.
 */
const wideRange = /-(?:\\x\{|[\u0100-\uffff])/g;
const wideRangeSteps = 1000;
const ignoringCase = /\(\?[msU]*i/;
const foldedRangeSteps = 5;
/** A class such as `\pL` has hundreds of ranges. */
const unicodeClassSteps = 60;
const readStepsPerCharacter = 0.25;
const searchStepsPerCharacter = 0.001;
/** The compiler rejects larger repeat counts with a more specific error. */
const countMax = 1000;

/**
 * Returns the time to parse the character classes of a pattern, in equivalent steps. Each class compiles to
 * only one step.
 */
function classStepsOf(pattern: string): number {
  const count = (part: RegExp): number => pattern.match(part)?.length ?? 0;
  const folded = ignoringCase.test(pattern) ? count(/[-\\]/g) * foldedRangeSteps : 0;
  // The parser searches the rest of the pattern for the end of each `[:alpha:]`.
  const searched = count(/\[:/g) * pattern.length * searchStepsPerCharacter;
  return count(/\\p/gi) * unicodeClassSteps + folded + searched + pattern.length * readStepsPerCharacter;
}

/** Estimates the size of the compiled program without compiling it. */
function stepsOf(pattern: string): number {
  if (pattern.length > stepsMax) return pattern.length;
  const ignoresCase = ignoringCase.test(pattern);
  const groupStarts: number[] = [];
  let steps = 0;
  /** The step count at the start of the operand that a repeat count would apply to. */
  let start = 0;
  for (const [text, least, most] of pattern.matchAll(piece)) {
    if (steps > stepsMax) break;
    if (least !== undefined) {
      steps += (steps - start) * Math.min(Math.max(Number(most || least) - 1, 0), countMax);
      continue;
    }
    if (!noOperand.test(text)) start = text === ')' ? (groupStarts.pop() ?? 0) : steps;
    if (text === '(') groupStarts.push(steps);
    steps += text.startsWith('\\Q') ? text.length : 1;
    if (ignoresCase) steps += (text.match(wideRange)?.length ?? 0) * wideRangeSteps;
  }
  return steps;
}
