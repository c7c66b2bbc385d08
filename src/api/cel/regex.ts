import { RE2JS, RE2JSException, RE2Set } from 're2js';

import { chargeOnce } from '../validation/work-budget.ts';
import { spend } from './effort.ts';
import { EvaluationError } from './failure.ts';
import { RegexSearch } from './regex-search.ts';

/** A compiled expression of RE2's syntax: time grows with the text only, whatever pattern a client sends. */
export interface Regex {
  /** Whether it is found anywhere in `text`. */
  test(text: string): boolean;
  /** The parts of `text` that it matches, at most `max`. */
  findAll(text: string, max: number): readonly string[];
}

/** `a{1000}` is a thousand steps, and each takes microseconds to compile and a hundred bytes to keep. */
const stepsMax = 50_000;
const keptStepsMax = 500_000;
/** A pattern that is kept weighs so much more than its steps. */
const keptStepsMin = 200;
const emptyPatternSteps = 5;
const compileEffortPerStep = 30;
/** At worst every step is under way at every character. */
const matchEffortPerStep = 0.02;
/** For the budget of an object's check. */
const compileWorkPerStep = 8;

/** Patterns stand in schemas and rules and come again with every object. */
const kept = new Map<string, { readonly regex: Regex; readonly work: number }>();
let keptSteps = 0;

/** @throws EvaluationError with Go's sentence when the pattern is none */
export function compileRegex(pattern: string): Regex {
  const known = kept.get(pattern);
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
  if (keptSteps > keptStepsMax) {
    kept.clear();
    keptSteps = 0;
  }
  kept.set(pattern, { regex, work });
  keptSteps += keptStepsMin + weight + pattern.length;
  return regex;
}

/** Why `pattern` is no regular expression, as Go says it. */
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
      // For what begins with ^ the library would try a faster program, and that takes the cube of the pattern's length.
      compiled ??= compiling(() => RE2JS.compile(`()${pattern}`));
      const matcher = compiled.matcher(text);
      const found: string[] = [];
      for (let end = 0; found.length < max; end = matcher.end()) {
        // Each search may read all the rest before it settles for a short match.
        spend(1 + (text.length - end) * effort);
        if (!matcher.find()) break;
        // To Go nothing is no match where a match has just ended.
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

/** Flags, a quotation, an escape, a class, a count, or one character. */
const piece =
  /\(\?[-\w]*\)|\\Q[^]*?(?:\\E|$)|\\[pPx]\{\w*\}|\\[^]|\[\^?\]?(?:\[:\^?\w+:\]|\\[^]|[^\]])*\]?|\{(\d+)(?:,(\d*))?\}|[^]/g;
/** A count after one of these repeats what stands before it. */
const noOperand = /^(?:[*+?]|\(\?.*|\\Q\\E)$/;
/** Where case is ignored, the compiler visits each character of a range, and one beyond Latin-1 may have 100,000. */
const wideRange = /-(?:\\x\{|[\u0100-\uffff])/g;
const wideRangeSteps = 1000;
const ignoringCase = /\(\?[msU]*i/;
const foldedRangeSteps = 5;
/** `\pL` has hundreds of ranges. */
const unicodeClassSteps = 60;
const readStepsPerCharacter = 0.25;
const searchStepsPerCharacter = 0.001;
/** Larger counts are refused by the compiler, in better words. */
const countMax = 1000;

/** A class is one step of the program, however long it takes to read: so many steps could be compiled in that time. */
function classStepsOf(pattern: string): number {
  const count = (part: RegExp): number => pattern.match(part)?.length ?? 0;
  const folded = ignoringCase.test(pattern) ? count(/[-\\]/g) * foldedRangeSteps : 0;
  // The end of each `[:alpha:]` is looked for in all the rest.
  const searched = count(/\[:/g) * pattern.length * searchStepsPerCharacter;
  return count(/\\p/gi) * unicodeClassSteps + folded + searched + pattern.length * readStepsPerCharacter;
}

/** About how large the program will be: known before the time to compile it is spent. */
function stepsOf(pattern: string): number {
  if (pattern.length > stepsMax) return pattern.length;
  const ignoresCase = ignoringCase.test(pattern);
  const groupStarts: number[] = [];
  let steps = 0;
  /** Where what a count would repeat begins. */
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
