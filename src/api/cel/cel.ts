import { err, ok } from '../../base/result.ts';
import type { Result } from '../../base/result.ts';
import { isTooDeep } from '../formats/nesting.ts';
import { charge } from '../validation/work-budget.ts';
import { check } from './checker.ts';
import type { Checked } from './checker.ts';
import { constantProblem } from './constant-errors.ts';
import { effortPerCost, metered } from './effort.ts';
import { kubernetesLibrary } from './environment.ts';
import type { Declaration, Environment } from './environment.ts';
import { estimateCost } from './estimator.ts';
import { EvaluationError, CostExceeded } from './failure.ts';
import { formatIssues } from './format-issues.ts';
import { issueText, SyntaxIssue, tooComplex } from './issues.ts';
import type { Issue } from './issues.ts';
import { jsonOfValue } from './json-values.ts';
import { heterogeneousLiteralIssues } from './homogeneous-literals.ts';
import { parse } from './parser.ts';
import { plan } from './planner.ts';
import type { Type } from './types.ts';
import { characterCount } from './values.ts';
import type { Value } from './values.ts';

/**
 * This directory implements the Common Expression Language as Kubernetes uses it. An expression is compiled
 * once and then run many times:
 *
 *     const environment = environmentOf({ object: { type: dyn } });
 *     const program = compile("object.spec.replicas <= 5", environment); // Result<Program, string>
 *     program.value.run((name) => (name === 'object' ? valueOfJson(object) : undefined));
 *
 * For validation rules, `declarationOf` (declarations.ts) derives a declaration from an OpenAPI schema, and
 * `valueOfJson` wraps JSON accordingly. Without a declaration everything is `dyn`, as objects in admission
 * policies are. For lazily computed values (`variables.x`, `authorizer`), callers pass a `Mapping` or
 * `Foreign` (values.ts) and add their own functions to the environment.
 *
 * The code is pure, and uses only the API helpers for names, quantities and times. It does not use a CEL
 * library, because none has the Kubernetes functions, cel-go's error messages and the API server's cost
 * model.
 *
 * Invariants:
 * - Error messages, types and costs match cel-go. A compiled program fails only with the message of an
 *   EvaluationError.
 * - Evaluation terminates. Loops range over existing values, and no run exceeds its cost limit or the time
 *   and memory that the limit represents (effort.ts).
 * - Input values are never modified.
 */
export interface Program {
  readonly type: Type;
  /** The variables that the program reads. */
  readonly variables: ReadonlySet<string>;
  /** The estimated worst-case cost of a run. Infinity if it is unbounded. */
  readonly maxCost: number;
  /**
   * The error for an invalid constant, which compiles but which kube-apiserver rejects. Set only in a strict
   * environment.
   */
  readonly problem: string | undefined;
  run(variable: (name: string) => Value | undefined, costMax?: number): Run;
}

export interface Run {
  readonly result: Result<Value, RunError>;
  /** The actual cost, as cel-go computes it. */
  readonly cost: number;
  /** The amount to deduct from a shared budget: the cost, or more if the run took disproportionate effort. */
  readonly charge: number;
}

export interface RunError {
  /** For example `no such key: a`. */
  readonly message: string;
  /** True if the run was aborted because it exceeded its cost limit. */
  readonly isOverBudget: boolean;
}

/** The cost limit of one run. Kubernetes chose it to be about 0.1 seconds of evaluation. */
export const callCostMax = 1_000_000;

const effortMax = callCostMax * effortPerCost;
const sourceLengthMax = 100_000;
/** The base charge to the work budget for compiling an expression. Each character adds one. */
const workPerProgram = 20;

/**
 * Returns an environment with the Kubernetes functions, the given variables, and any additional functions and
 * types.
 */
export function environmentOf(
  variables: Readonly<Record<string, Declaration>>,
  additions: Partial<Pick<Environment, 'functions' | 'findStruct' | 'untraced' | 'isStrict'>> = {},
): Environment {
  const { functions = {}, ...rest } = additions;
  return { variables, functions: { ...kubernetesLibrary, ...functions }, ...rest };
}

/** Compiles an expression. The error lists each issue with its position. */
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
    // Types can nest deeper than the source does, and can overflow the stack.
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
    issues.push(...heterogeneousLiteralIssues(checked), ...formatIssues(checked));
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

/**
 * Converts the result of a run to JSON. This is metered like a run, because a value can contain one part many
 * times.
 */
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
    // Nested values, and variables that refer to other variables, can overflow the stack.
    if (error instanceof RangeError) return err({ message: tooDeep, isOverBudget: false });
    const isOverBudget = error instanceof CostExceeded;
    if (!isOverBudget && !(error instanceof EvaluationError)) throw error;
    return err({ message: error.message, isOverBudget });
  }
}

/** Finds literal arguments that can never be valid, such as `duration('1 hour')` or `x.matches('(')`. */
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
