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
import type { AdmissionRequest } from '../admission.ts';
import { reviewedObject, reviewOf } from './request-review.ts';
import type { Verdicts } from './verdicts.ts';

/** What the expressions of webhooks and policies may read. */
const names = ['object', 'oldObject', 'request', 'params', 'namespaceObject', 'variables'] as const;
const environment: Environment = environmentOf({
  ...Object.fromEntries(names.map((name) => [name, { type: dyn }])),
  authorizer: { type: authorizerType },
});

/** The same, for expressions that also make objects. */
export function environmentWith(additions: Pick<Environment, 'findStruct' | 'functions'>): Environment {
  return environmentOf(environment.variables, additions);
}

/** An expression is compiled once for as long as the object that holds it stays as it is. */
const programs = new WeakMap<object, Map<string, Result<Program, string>>>();

function programOf(holder: object, source: string, within: Environment): Result<Program, string> {
  let known = programs.get(holder);
  if (known === undefined) programs.set(holder, (known = new Map()));
  let program = known.get(source);
  if (program === undefined) known.set(source, (program = compile(source, within)));
  return program;
}

/** What the expressions of one object may cost together for one request: its match conditions, and all others. */
const conditionsBudgetMax = 2.5 * callCostMax;
const budgetMax = 10 * callCostMax;
const outOfBudget =
  'validation failed due to running out of cost budget, no further validation rules will be run';

/** What else expressions see than the request. */
interface Surroundings {
  readonly verdicts: Verdicts;
  readonly params?: ApiObject | undefined;
  readonly namespace?: ApiObject | undefined;
  /** Named expressions that others may use as `variables.NAME`. */
  readonly variables?: unknown;
}

/** The expressions of one object (a policy, a webhook) over one request. */
export class Expressions {
  readonly #holder: object;
  readonly #others: Surroundings;
  readonly #values: Readonly<Record<string, Value>>;
  #budget = budgetMax;

  constructor(holder: object, request: AdmissionRequest, others: Surroundings) {
    this.#holder = holder;
    this.#others = others;
    const definitions = new Map(
      listOf(others.variables)
        .map(mapOf)
        .map((variable) => [textOf(variable['name']), textOf(variable['expression'])]),
    );
    this.#values = {
      object: valueOfJson(reviewedObject(request)),
      oldObject: valueOfJson(request.old ?? null),
      request: valueOfJson(reviewOf(request)),
      params: valueOfJson(others.params ?? null),
      namespaceObject: valueOfJson(others.namespace ?? null),
      variables: new Variables(definitions, (source) => this.run(source)),
      authorizer: new AccessAuthorizer(others.verdicts.ask, {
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

  /** The same expressions over another state of the request. */
  over(request: AdmissionRequest): Expressions {
    return new Expressions(this.#holder, request, this.#others);
  }

  /** What `evaluate` makes of results of `run`, when all is known that they ask of the authorizer. */
  settled<T>(evaluate: () => T): Promise<T> {
    return this.#others.verdicts.settled(() => {
      // It begins anew after each answer.
      this.#budget = budgetMax;
      return evaluate();
    });
  }

  /** The error is the sentence that clients see. Only within `settled`. */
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
   * Whether all match conditions hold. One that does not hold decides, whatever became of the others; the error names all that
   * failed.
   */
  meets(conditions: unknown): Result<boolean, string> {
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

/** Each is computed when it is first asked for, once. */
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
      // One that asks for itself finds this.
      this.#known.set(name, err('it depends on itself'));
      try {
        result = this.#compute(source);
      } finally {
        // A run that has to wait for an answer is made again.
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
