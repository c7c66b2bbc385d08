import type { RE2Set } from 're2js';

import { charge } from '../validation/work-budget.ts';
import { spend } from './effort.ts';

/**
 * Runs a program compiled by re2js, simulating all threads in lockstep
 * (https://swtch.com/~rsc/regexp/regexp2.html). The search in re2js is not used because it cannot be
 * interrupted, and the number of active threads is known only at run time.
 */
type Program = RE2Set['prog'];

interface Step {
  readonly op: number;
  readonly out: number;
  /** The second branch of an alternation, or the flags of an empty-width assertion. */
  readonly arg: number;
  readonly runes: ArrayLike<number>;
  matchRune(character: number): boolean;
}

/** The opcodes of re2js. */
const ops = {
  choice: 1,
  capture: 3,
  condition: 4,
  match: 6,
  nothing: 7,
  among: 8,
  one: 9,
  any: 10,
  anyInLine: 11,
} as const;
const emptyWidthFlags = { lineStart: 1, lineEnd: 2, start: 4, end: 8, wordEdge: 16, noWordEdge: 32 } as const;

const newline = 10;
/** Stands for the character before the start or after the end of the text. */
const none = -1;
const effortPerVisit = 0.15;
const workPerVisit = 0.03;

export class RegexSearch {
  readonly #steps: readonly Step[];
  readonly #start: number;
  /**
   * The last round that visited each instruction. Rounds keep counting across searches, so this never needs
   * clearing.
   */
  readonly #seen: Float64Array;
  #round = 0;

  constructor(program: Program) {
    this.#steps = program.inst as readonly Step[];
    this.#start = program.start;
    this.#seen = new Float64Array(this.#steps.length);
  }

  /** Reports whether the pattern matches anywhere in `text`. */
  finds(text: string): boolean {
    let [due, next]: [number[], number[]] = [[], []];
    for (let at = 0, before = none; ; at += before > 0xff_ff ? 2 : 1) {
      const character = text.codePointAt(at) ?? none;
      due.push(this.#start);
      if (this.#advance(due, next, before, character)) return true;
      if (character === none) return false;
      [due, next] = [next, due];
      before = character;
    }
  }

  /**
   * Runs the instructions in `due`, and adds those that follow a match of `character` to `next`. Returns true
   * on a match.
   */
  #advance(due: number[], next: number[], before: number, character: number): boolean {
    const round = ++this.#round;
    let visits = 0;
    let isFound = false;
    for (let index = due.pop(); index !== undefined; index = due.pop()) {
      visits++;
      if (this.#seen[index] === round) continue;
      this.#seen[index] = round;
      const step = this.#steps[index]!;
      if (step.op === ops.match) isFound = true;
      else if (step.op === ops.choice) due.push(step.out, step.arg);
      else if (step.op === ops.capture || step.op === ops.nothing) due.push(step.out);
      else if (step.op === ops.condition) {
        if ((step.arg & ~flagsBetween(before, character)) === 0) due.push(step.out);
      } else if (character !== none && matchesCharacter(step, character)) next.push(step.out);
    }
    spend(visits * effortPerVisit);
    charge(visits * workPerVisit);
    return isFound;
  }
}

function matchesCharacter(step: Step, character: number): boolean {
  if (step.op === ops.among) return step.matchRune(character);
  if (step.op === ops.one) return character === step.runes[0];
  return step.op === ops.any || (step.op === ops.anyInLine && character !== newline);
}

function flagsBetween(before: number, after: number): number {
  let flags: number =
    isOfWord(before) === isOfWord(after) ? emptyWidthFlags.noWordEdge : emptyWidthFlags.wordEdge;
  if (before === none) flags |= emptyWidthFlags.start;
  if (before === none || before === newline) flags |= emptyWidthFlags.lineStart;
  if (after === none) flags |= emptyWidthFlags.end;
  if (after === none || after === newline) flags |= emptyWidthFlags.lineEnd;
  return flags;
}

const wordCharacters = Array.from({ length: 128 }, (_, code) => /\w/.test(String.fromCharCode(code)));

function isOfWord(character: number): boolean {
  return character !== none && character < wordCharacters.length && wordCharacters[character]!;
}
