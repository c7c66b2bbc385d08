import { err, ok } from '../../base/result.ts';
import type { Result } from '../../base/result.ts';
import { check } from './checker.ts';
import type { Checked } from './checker.ts';
import { kubernetesLibrary } from './environment.ts';
import type { Declaration, Environment } from './environment.ts';
import { estimateCost } from './estimator.ts';
import { EvaluationError, CostExceeded } from './failure.ts';
import { issueText, SyntaxIssue, tooComplex } from './issues.ts';
import type { Issue } from './issues.ts';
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
 *   C2  A run ends: loops go over what is there, every step costs, and no run costs more than it may. Regular expressions
 *       take time that grows with the text only.
 *   C3  Values are looked at, never changed.
 */
export interface Program {
  readonly type: Type;
  /** The variables that it reads. */
  readonly variables: ReadonlySet<string>;
  /** What a run costs at most; Infinity when nothing bounds it. */
  readonly maxCost: number;
  run(variable: (name: string) => Value | undefined, costMax?: number): Run;
}

export interface Run {
  readonly result: Result<Value, RunError>;
  readonly cost: number;
}

export interface RunError {
  /** `no such key: a` */
  readonly message: string;
  /** It was ended, for it cost too much. */
  readonly isOverBudget: boolean;
}

/** What one run may cost: about a tenth of a second on the machines of its inventors. */
export const callCostMax = 1_000_000;

const sourceLengthMax = 100_000;

/** Kubernetes' functions, these variables, and whatever functions and types a use of its own adds. */
export function environmentOf(
  variables: Readonly<Record<string, Declaration>>,
  additions: Partial<Pick<Environment, 'functions' | 'findStruct'>> = {},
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
  try {
    return programOf(source, environment);
  } catch (error) {
    // Types may nest deeper than their source does, and so deeper than the stack allows.
    const issue = error instanceof RangeError ? tooComplex() : error;
    if (issue instanceof SyntaxIssue) return err(issueText(source, [issue.issue]));
    throw error;
  }
}

function programOf(source: string, environment: Environment): Result<Program, string> {
  const root = parse(source);
  const issues: Issue[] = [];
  const checked = check(root, environment, issues);
  if (issues.length === 0) issues.push(...literalIssues(checked));
  if (issues.length > 0) return err(issueText(source, issues));
  const { run, slotCount } = plan(checked);
  return ok({
    type: checked.types.get(root)!,
    variables: checked.variables,
    maxCost: estimateCost(checked, environment).max,
    run(variable, costMax = callCostMax) {
      const frame = { variable, locals: Array.from({ length: slotCount }, () => null), cost: 0, costMax };
      try {
        return { result: ok(run(frame)), cost: frame.cost };
      } catch (error) {
        const isOverBudget = error instanceof CostExceeded;
        if (!isOverBudget && !(error instanceof EvaluationError)) throw error;
        return { result: err({ message: error.message, isOverBudget }), cost: frame.cost };
      }
    },
  });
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
