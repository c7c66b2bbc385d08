import { callCostMax, compile, environmentOf } from '../../../api/cel/cel.ts';
import type { Program } from '../../../api/cel/cel.ts';
import type { Environment } from '../../../api/cel/environment.ts';
import { EvaluationError } from '../../../api/cel/failure.ts';
import { valueOfJson } from '../../../api/cel/json-values.ts';
import { AccessAuthorizer, authorizerType } from '../../../api/cel/library/authorization.ts';
import { dyn } from '../../../api/cel/types.ts';
import { Mapping } from '../../../api/cel/values.ts';
import type { Value } from '../../../api/cel/values.ts';
import { listOf, mapOf, textOf } from '../../../api/formats/json.ts';
import { err, ok } from '../../../base/result.ts';
import type { Result } from '../../../base/result.ts';
import type { ApiObject } from '../../../api/types/meta.ts';
import { exactOf } from '../../storage/stored-value.ts';
import type { AdmissionRequest } from '../attributes.ts';
import { reviewedObject, reviewedOldObject, reviewOf } from './request-review.ts';
import type { AccessChecks } from './access-checks.ts';
import type { Sliced } from '../../../base/sliced.ts';
import { runSliced } from '../../../platform/step-pacer.ts';

/** The variables available to the CEL expressions of webhooks and policies. */
const names = ['object', 'oldObject', 'request', 'params', 'namespaceObject', 'variables'] as const;
const environment: Environment = environmentOf({
  ...Object.fromEntries(names.map((name) => [name, { type: dyn }])),
  authorizer: { type: authorizerType },
});

/** Extends the environment for expressions that construct objects. */
export function environmentWith(additions: Pick<Environment, 'findStruct' | 'functions'>): Environment {
  return environmentOf(environment.variables, additions);
}

/** Caches compiled expressions for the lifetime of the object that contains them. */
const programs = new WeakMap<object, Map<string, Result<Program, string>>>();

function programOf(holder: object, source: string, within: Environment): Result<Program, string> {
  const known = programs.getOrInsertComputed(holder, () => new Map());
  return known.getOrInsertComputed(source, () => compile(source, within));
}

/**
 * The cost budgets of one policy or webhook for one request: for its match conditions, and for all other
 * expressions.
 */
const conditionsBudgetMax = 2.5 * callCostMax;
const budgetMax = 10 * callCostMax;
const outOfBudget =
  'validation failed due to running out of cost budget, no further validation rules will be run';

/** The inputs of expressions, apart from the request. */
interface Inputs {
  readonly accessChecks: AccessChecks;
  readonly params?: ApiObject | undefined;
  readonly namespace?: ApiObject | undefined;
  /** Named expressions that others may use as `variables.NAME`. */
  readonly variables?: unknown;
}

/** Evaluates the expressions of one policy or webhook for one request. */
export class Expressions {
  readonly #holder: object;
  readonly #inputs: Inputs;
  readonly #values: Readonly<Record<string, Value>>;
  readonly #runStep: AdmissionRequest['runStep'];
  #budget = budgetMax;

  constructor(holder: object, request: AdmissionRequest, inputs: Inputs) {
    this.#holder = holder;
    this.#inputs = inputs;
    this.#runStep = request.runStep;
    const definitions = new Map(
      listOf(inputs.variables)
        .map(mapOf)
        .map((variable) => [textOf(variable['name']), textOf(variable['expression'])]),
    );
    this.#values = {
      object: valueOfJson(reviewedObject(request)),
      oldObject: valueOfJson(reviewedOldObject(request)),
      request: valueOfJson(reviewOf(request)),
      params: valueOfJson((inputs.params && exactOf(inputs.params)) ?? null),
      namespaceObject: valueOfJson((inputs.namespace && exactOf(inputs.namespace)) ?? null),
      variables: new Variables(definitions, (source) => this.run(source)),
      authorizer: new AccessAuthorizer(inputs.accessChecks.authorize, {
        group: request.resource.group,
        resource: request.resource.resource,
        subresource: request.subresource,
        namespace: request.namespace ?? '',
        name: request.name,
        fieldSelector: '',
        labelSelector: '',
      }),
    };
  }

  /** Returns an evaluator for the same expressions and a modified request. */
  forRequest(request: AdmissionRequest): Expressions {
    return new Expressions(this.#holder, request, this.#inputs);
  }

  /** Calls `evaluate` repeatedly until all of its authorizer checks are resolved, and returns its result. */
  settled<T>(evaluate: () => T): Promise<T> {
    return this.#settled(() => this.#runStep(evaluate));
  }

  /** Like `settled`, for an evaluation that yields between its expressions. */
  settledInSlices<T>(evaluate: () => Sliced<T>): Promise<T> {
    return this.#settled(() => runSliced(this.#runStep, evaluate()));
  }

  #settled<T>(evaluate: () => T | Promise<T>): Promise<T> {
    return this.#inputs.accessChecks.settled(() => {
      // Evaluation restarts after each authorizer check.
      this.#budget = budgetMax;
      return evaluate();
    });
  }

  /** Evaluates one expression. An error is the message for the client. Call it only within `settled`. */
  run(source: string, within: Environment = environment): Result<Value, string> {
    if (this.#budget < 0) return err(outOfBudget);
    const program = programOf(this.#holder, source, within);
    if (!program.ok) return err(`compilation error: compilation failed: ${program.error}`);
    const { result, charge } = program.value.run((name) => this.#values[name]);
    this.#budget -= charge;
    if (this.#budget < 0) return err(outOfBudget);
    if (result.ok) return ok(result.value);
    return err(`expression '${source}' resulted in error: ${result.error.message}`);
  }

  /**
   * Reports whether all match conditions are true. A false condition decides even if others failed to
   * evaluate. Otherwise the error lists all failures.
   */
  matchesConditions(conditions: unknown): Result<boolean, string> {
    this.#budget = conditionsBudgetMax;
    const isMet = this.#allHold(conditions);
    this.#budget = budgetMax;
    return isMet;
  }

  #allHold(conditions: unknown): Result<boolean, string> {
    const errors: string[] = [];
    for (const condition of listOf(conditions)) {
      const result = this.run(textOf(mapOf(condition)['expression']));
      if (this.#budget < 0) return err(outOfBudget);
      if (!result.ok) errors.push(result.error);
      else if (result.value !== true) return ok(false);
    }
    if (errors.length === 0) return ok(true);
    return err(errors.length === 1 ? errors[0]! : `[${errors.join(', ')}]`);
  }
}

/** The `variables` of a policy. Each is computed once, on first use. */
class Variables extends Mapping {
  readonly #definitions: ReadonlyMap<string, string>;
  readonly #compute: (source: string) => Result<Value, string>;
  readonly #known = new Map<string, Result<Value, string>>();

  constructor(definitions: ReadonlyMap<string, string>, compute: (source: string) => Result<Value, string>) {
    super();
    this.#definitions = definitions;
    this.#compute = compute;
  }

  get size(): number {
    return this.#definitions.size;
  }

  keys(): Iterable<Value> {
    return this.#definitions.keys();
  }

  get(key: Value): Value | undefined {
    const source = typeof key === 'string' ? this.#definitions.get(key) : undefined;
    if (source === undefined) return undefined;
    const name = key as string;
    let result = this.#known.get(name);
    if (result === undefined) {
      // A variable that refers to itself finds this error.
      this.#known.set(name, err('circular reference'));
      try {
        result = this.#compute(source);
      } finally {
        // If the evaluation is interrupted by an authorizer check, it runs again later.
        this.#known.delete(name);
      }
      this.#known.set(name, result);
    }
    if (!result.ok)
      throw new EvaluationError(`composited variable "${name}" fails to evaluate: ${result.error}`);
    return result.value;
  }

  override get typeName(): string {
    return 'kubernetes.variables';
  }
}
