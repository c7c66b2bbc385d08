import { compile, type Program } from '../../../src/api/cel/cel.ts';
import { typeText } from '../../../src/api/cel/types.ts';
import { must } from '../../../src/base/assert.ts';
import { err, type Result } from '../../../src/base/result.ts';
import { ClusterState } from '../../cluster/cluster-state.ts';
import type { FactType, Observation } from '../../cluster/observations.ts';
import { assertionEnvironment, variableOf, type Evaluation } from './cel-environment.ts';
import type { Monitor, Unmet } from './monitor.ts';
import { Selections, tracingRanges } from './selections.ts';

/** Returns why an expression is not a valid assertion, or undefined if it is one. */
export function validateExpression(expression: string): string | undefined {
  const compiled = compileAssertion(expression, () => ({ state: new ClusterState(), named: new Set() }));
  return compiled.ok ? undefined : compiled.error;
}

function compileAssertion(
  expression: string,
  current: () => Evaluation,
  selections?: Selections,
): Result<Program, string> {
  const compiled = compile(expression, assertionEnvironment(current, selections));
  if (!compiled.ok || ['bool', 'dyn'].includes(compiled.value.type.kind)) return compiled;
  return err(`the result has type ${typeText(compiled.value.type)}; expected a condition, such as x >= 3`);
}

/** A CEL expression as a condition. It does not hold while its evaluation fails. */
export class CelMonitor implements Monitor {
  readonly name: string;
  readonly factTypes: readonly FactType[] = ['object-changed', 'container-changed', 'pauses-changed'];
  readonly #expression: string;
  readonly #selections = new Selections();
  readonly #program: Program;
  #evaluation: Evaluation = { state: new ClusterState(), named: new Set() };
  /** The result for the current state: true, or how the expression differs. Undefined if it is outdated. */
  #result: true | string | undefined;

  /** `expression` must have passed `validateExpression`. */
  constructor(expression: string, name: string) {
    this.name = name;
    this.#expression = expression;
    const compiled = compileAssertion(tracingRanges(expression), () => this.#evaluation, this.#selections);
    this.#program = must(compiled.ok ? compiled.value : undefined);
  }

  get emptySelection(): string | undefined {
    return this.#selections.empty;
  }

  get holds(): boolean {
    return (this.#result ??= this.#evaluate()) === true;
  }

  observe(_observation: Observation, state: ClusterState): void {
    this.#evaluation = { state, named: new Set() };
    this.#result = undefined;
  }

  explain(): Unmet {
    const result = (this.#result ??= this.#evaluate());
    const expression = this.#expression.trim().replace(/\s*\n\s*/g, ' ');
    return { message: `\`${expression}\` ${result}`, objects: [...this.#evaluation.named] };
  }

  #evaluate(): true | string {
    const { result } = this.#program.run((name) => variableOf(name, this.#evaluation.state));
    if (!result.ok) return `cannot be evaluated: ${result.error.message}`;
    if (typeof result.value !== 'boolean') return 'is not a boolean';
    return result.value || 'is false';
  }
}
