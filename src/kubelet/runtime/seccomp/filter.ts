import { must } from '../../../base/assert.ts';
import { RuntimeError } from '../runtime.ts';
import { actions } from './profile.ts';
import type { SeccompArgument, SeccompProfile, SeccompRule } from './profile.ts';
import type { Architecture } from './system-calls.ts';

/**
 * Compiles a profile to a classic BPF program (seccomp(2), linux/filter.h). Its input is `struct
 * seccomp_data`: the system call number, the architecture and six 64-bit arguments.
 *
 * Invariants:
 * - F1: The first matching rule for a call decides. If none matches, the default action applies.
 * - F2: If the default action is an error, calls newer than the table fail with ENOSYS, so that programs fall
 *   back. runc does the same.
 * - F3: Calls of another architecture always fail with ENOSYS, because their numbers differ.
 */
export function compileFilter(profile: SeccompProfile, architecture: Architecture): Uint8Array {
  const { callNumbers, auditNumber } = architecture;
  const otherwise = verdictOf(profile.defaultAction, profile.defaultErrnoRet);
  const rules = new Map<number, SeccompRule[]>();
  for (const rule of profile.syscalls ?? []) {
    for (const name of rule.names) {
      const number = callNumbers.get(name);
      // Profiles may list calls that exist only on other architectures.
      if (number === undefined) continue;
      rules.getOrInsert(number, []).push(rule);
    }
  }
  const newest = Math.max(...callNumbers.values());
  const isDenyByDefault = profile.defaultAction === 'SCMP_ACT_ERRNO';
  const program: Instruction[] = [
    load(architectureOffset),
    jump('equal', auditNumber, 1, 0),
    returnVerdict(noSuchCall),
    load(numberOffset),
    jump('greater', isDenyByDefault ? newest : newestPossible, 0, 1),
    returnVerdict(noSuchCall),
    ...plainRuns(rules).flatMap(({ from, to, verdict }) =>
      from === to
        ? [jump('equal', from, 0, 1), returnVerdict(verdict)]
        : [jump('atLeast', from, 0, 2), jump('greater', to, 1, 0), returnVerdict(verdict)],
    ),
    ...[...rules].flatMap(([number, own]) => {
      if (verdictWithoutArguments(own) !== undefined) return [];
      const body = [...own.flatMap(conditional), returnVerdict(otherwise)];
      return [jump('equal', number, 1, 0), skip(body.length), ...body];
    }),
    returnVerdict(otherwise),
  ];
  if (program.length > instructionsMax)
    throw new RuntimeError(
      'InvalidArgument',
      `the seccomp profile compiles to more than ${instructionsMax} instructions`,
    );
  return encode(program);
}

/** The kernel's limit on the length of a program (BPF_MAXINSNS). */
const instructionsMax = 4096;
const numberOffset = 0;
const architectureOffset = 4;
const argumentsOffset = 16;
/** Higher numbers on x86 belong to the x32 ABI, which could otherwise bypass a deny list. */
const newestPossible = 0x3fff_ffff;
const noSuchCall = 0x0005_0000 | 38;
const notPermitted = 1;

/** `struct sock_filter`: an opcode, the jump offsets for true and false, and an operand. */
type Instruction = readonly [code: number, whenTrue: number, whenFalse: number, operand: number];

const jumps = { equal: 0x15, greater: 0x25, atLeast: 0x35 } as const;

function load(offset: number): Instruction {
  return [0x20, 0, 0, offset];
}

function jump(
  condition: keyof typeof jumps,
  operand: number,
  whenTrue: number,
  whenFalse: number,
): Instruction {
  return [jumps[condition], whenTrue, whenFalse, operand];
}

function skip(steps: number): Instruction {
  return [0x05, 0, 0, steps];
}

function returnVerdict(verdict: number): Instruction {
  return [0x06, 0, 0, verdict];
}

function verdictOf(action: string, errno = notPermitted): number {
  const verdict = must(actions[action]);
  return action === 'SCMP_ACT_ERRNO' || action === 'SCMP_ACT_TRACE' ? verdict + (errno & 0xffff) : verdict;
}

/** Returns the first rule's verdict if it is unconditional, or undefined if it depends on the arguments. */
function verdictWithoutArguments([first]: readonly SeccompRule[]): number | undefined {
  const { args, action, errnoRet } = must(first);
  return (args ?? []).length === 0 ? verdictOf(action, errnoRet) : undefined;
}

/**
 * Groups consecutive call numbers that have the same unconditional verdict, which keeps the program short.
 */
function plainRuns(rules: ReadonlyMap<number, readonly SeccompRule[]>) {
  const runs: { from: number; to: number; readonly verdict: number }[] = [];
  for (const [number, own] of [...rules].toSorted(([a], [b]) => a - b)) {
    const verdict = verdictWithoutArguments(own);
    if (verdict === undefined) continue;
    const last = runs.at(-1);
    if (last?.to === number - 1 && last.verdict === verdict) last.to = number;
    else runs.push({ from: number, to: number, verdict });
  }
  return runs;
}

/** Compiles a rule that returns its verdict if all comparisons hold, and otherwise falls through. */
function conditional({ args = [], action, errnoRet }: SeccompRule): readonly Instruction[] {
  let steps: Instruction[] = [returnVerdict(verdictOf(action, errnoRet))];
  for (const argument of args.toReversed()) steps = [...compare(argument, steps.length), ...steps];
  return steps;
}

/**
 * Compiles a comparison that falls through if it holds, and otherwise skips `rest` instructions. BPF
 * registers have 32 bits, so the upper half is compared first.
 */
function compare({ index, op, value, valueTwo = 0 }: SeccompArgument, rest: number): readonly Instruction[] {
  const low = load(argumentsOffset + 8 * index);
  const high = load(argumentsOffset + 8 * index + 4);
  const [highValue, lowValue] = halves(value);
  const ordered = (condition: 'greater' | 'atLeast', expected: boolean): readonly Instruction[] => {
    const [whenTrue, whenFalse] = expected ? [0, rest] : [rest, 0];
    return [
      high,
      jump('greater', highValue, whenTrue + 3, 0),
      jump('equal', highValue, 0, whenFalse + 2),
      low,
      jump(condition, lowValue, whenTrue, whenFalse),
    ];
  };
  switch (op) {
    case 'SCMP_CMP_EQ':
      return [high, jump('equal', highValue, 0, rest + 2), low, jump('equal', lowValue, 0, rest)];
    case 'SCMP_CMP_NE':
      return [high, jump('equal', highValue, 0, 2), low, jump('equal', lowValue, rest, 0)];
    case 'SCMP_CMP_GT':
      return ordered('greater', true);
    case 'SCMP_CMP_GE':
      return ordered('atLeast', true);
    case 'SCMP_CMP_LE':
      return ordered('greater', false);
    case 'SCMP_CMP_LT':
      return ordered('atLeast', false);
    default: {
      // SCMP_CMP_MASKED_EQ: the value is the mask.
      const [highExpected, lowExpected] = halves(valueTwo);
      const mask = (bits: number): Instruction => [0x54, 0, 0, bits];
      return [
        high,
        mask(highValue),
        jump('equal', highExpected, 0, rest + 3),
        low,
        mask(lowValue),
        jump('equal', lowExpected, 0, rest),
      ];
    }
  }
}

function halves(value: number): readonly [high: number, low: number] {
  return [Math.floor(value / 2 ** 32), value % 2 ** 32];
}

function encode(program: readonly Instruction[]): Uint8Array {
  const bytes = new Uint8Array(program.length * 8);
  const view = new DataView(bytes.buffer);
  for (const [i, [code, whenTrue, whenFalse, operand]] of program.entries()) {
    view.setUint16(i * 8, code, true);
    view.setUint8(i * 8 + 2, whenTrue);
    view.setUint8(i * 8 + 3, whenFalse);
    view.setUint32(i * 8 + 4, operand, true);
  }
  return bytes;
}
