import { err, ok } from '../../base/result.ts';
import type { Result } from '../../base/result.ts';
import { isTooDeep } from '../formats/nesting.ts';
import { charge } from '../validation/work-budget.ts';
import { check } from './checker.ts';
import type { Checked } from './checker.ts';
import { constantProblem } from './constant-problem.ts';
import { effortPerCost, metered } from './effort.ts';
import { kubernetesLibrary } from './environment.ts';
import type { Declaration, Environment } from './environment.ts';
import { estimateCost } from './estimator.ts';
import { EvaluationError, CostExceeded } from './failure.ts';
import { formatIssues } from './format-issues.ts';
import { issueText, SyntaxIssue, tooComplex } from './issues.ts';
import type { Issue } from './issues.ts';
import { jsonOfValue } from './json-values.ts';
import { mixtureIssues } from './mixture-issues.ts';
import { parse } from './parser.ts';
import { plan } from './planner.ts';
import type { Type } from './types.ts';
import { characterCount } from './values.ts';
import type { Value } from './values.ts';

/**
 * cel/: Kubernetes' dialect of the Common Expression Language. A source becomes a program once and then runs many times.
 *
 *     const environment = environmentOf({ object: { type: dyn } });
 *     const program = compile("object.spec.replicas <= 5", environment);   // Result<Program, string>
 *     program.value.run((name) => (name === 'object' ? valueOfJson(object) : undefined));
 *
 * For rules of schemas `declarationOf` (declarations.ts) makes a declaration of an OpenAPI schema, and `valueOfJson` shows
 * JSON as it declares; without a declaration everything is `dyn`, as objects of admission policies are. Whoever computes
 * values only when they are asked for (`variables.x`, `authorizer`) hands in a `Mapping` or a `Foreign` of values.ts and
 * functions of their own in the environment.
 *
 * Boundary: pure; sees the API's helpers for names, quantities, times. Why no library: none has Kubernetes' functions, says
 * what cel-go says of a wrong source, and counts costs as the API server promises them.
 *
 * Invariants
 *   C1  Sentences, types and costs are those of cel-go; a program that compiles fails with an EvaluationError's sentence only.
 *   C2  A run ends: loops go over what is there, and no run costs more than it may, or takes more time and memory
 *       than that cost stands for (effort.ts).
 *   C3  Values are looked at, never changed.
 */
export interface Program {
  readonly type: Type;
  /** The variables that it reads. */
  readonly variables: ReadonlySet<string>;
  /** What a run costs at most; Infinity when nothing bounds it. */
  readonly maxCost: number;
  /** Why the real server would not take it though it compiles: a constant cannot be read. Only in a strict environment. */
  readonly problem: string | undefined;
  run(variable: (name: string) => Value | undefined, costMax?: number): Run;
}

export interface Run {
  readonly result: Result<Value, RunError>;
  /** As cel-go counts. */
  readonly cost: number;
  /** What a budget for many runs loses by it: its cost, or more if it took much effort for that. */
  readonly charge: number;
}

export interface RunError {
  /** `no such key: a` */
  readonly message: string;
  /** It was ended, for it cost too much. */
  readonly isOverBudget: boolean;
}

/** What one run may cost: about a tenth of a second on the machines of its inventors. */
export const callCostMax = 1_000_000;

const effortMax = callCostMax * effortPerCost;
const sourceLengthMax = 100_000;
/** For the budget of an object's check; each character is one more. */
const workPerProgram = 20;

/** Kubernetes' functions, these variables, and whatever functions and types a use of its own adds. */
export function environmentOf(
  variables: Readonly<Record<string, Declaration>>,
  additions: Partial<Pick<Environment, 'functions' | 'findStruct' | 'untraced' | 'isStrict'>> = {},
): Environment {
  const { functions = {}, ...rest } = additions;
  return { variables, functions: { ...kubernetesLibrary, ...functions }, ...rest };
}

/** The program, or what is wrong with the source, each complaint with its place. */
export function compile(source: string, environment: Environment): Result<Program, string> {
  const size = characterCount(source);
  if (size > sourceLengthMax) {
    return err(
      `ERROR: <input>:-1:0: expression code point size exceeds limit: size: ${size}, limit ${sourceLengthMax}`,
    );
  }
  charge(workPerProgram + size);
  try {
    return programOf(source, environment);
  } catch (error) {
    // Types may nest deeper than their source does, and so deeper than the stack allows.
    const issue = error instanceof RangeError || error instanceof CostExceeded ? tooComplex() : error;
    if (issue instanceof SyntaxIssue) return err(issueText(source, [issue.issue]));
    throw error;
  }
}

function programOf(source: string, environment: Environment): Result<Program, string> {
  const root = parse(source);
  const issues: Issue[] = [];
  const checked = check(root, environment, issues);
  if (issues.length === 0) issues.push(...metered(effortMax, () => literalIssues(checked)).value);
  if (issues.length === 0 && environment.isStrict === true)
    issues.push(...mixtureIssues(checked), ...formatIssues(checked));
  if (issues.length > 0) return err(issueText(source, issues));
  const { run, slotCount } = plan(checked);
  return ok({
    type: checked.types.get(root)!,
    variables: checked.variables,
    maxCost: estimateCost(checked, environment).max,
    problem:
      environment.isStrict === true ? metered(effortMax, () => constantProblem(checked)).value : undefined,
    run(variable, costMax = callCostMax) {
      const frame = { variable, locals: Array.from({ length: slotCount }, () => null), cost: 0, costMax };
      const { value: result, effort } = metered(costMax * effortPerCost, () => outcomeOf(() => run(frame)));
      return { result, cost: frame.cost, charge: Math.max(frame.cost, Math.floor(effort / effortPerCost)) };
    },
  });
}

/** What a run made, as JSON. A value may hold one part many times over: writing it out is bounded like a run. */
export function jsonOfResult(value: Value): Result<unknown, string> {
  const json = metered(effortMax, () => outcomeOf(() => jsonOfValue(value))).value;
  if (!json.ok) return err(json.error.message);
  return isTooDeep(json.value) ? err(tooDeep) : json;
}

const tooDeep = 'evaluation nests too deeply';

function outcomeOf<T>(work: () => T): Result<T, RunError> {
  try {
    return ok(work());
  } catch (error) {
    // Values, and variables that read variables, may nest deeper than the stack allows.
    if (error instanceof RangeError) return err({ message: tooDeep, isOverBudget: false });
    const isOverBudget = error instanceof CostExceeded;
    if (!isOverBudget && !(error instanceof EvaluationError)) throw error;
    return err({ message: error.message, isOverBudget });
  }
}

/** Literals that no run could read: `duration('1 hour')`, `x.matches('(')`. */
function literalIssues({ overloads }: Checked): readonly Issue[] {
  const issues: Issue[] = [];
  for (const [expression, [overload]] of overloads) {
    if (expression.kind !== 'call' || !readers.has(expression.name) || overload === undefined) continue;
    const text = expression.parameters[0];
    if (text?.kind !== 'literal' || typeof text.value !== 'string') continue;
    const values: readonly Value[] = overload.isMember ? ['', text.value] : [text.value, text.value];
    if (!canRead(() => overload.call(...values))) {
      issues.push({ at: text.at, message: `invalid ${expression.name} argument` });
    }
  }
  return issues;
}

const readers: ReadonlySet<string> = new Set(['duration', 'timestamp', 'matches']);

function canRead(read: () => unknown): boolean {
  try {
    read();
    return true;
  } catch (error) {
    if (error instanceof EvaluationError) return false;
    throw error;
  }
}
