import { must } from '../../base/assert.ts';
import { operators } from './ast.ts';
import type { Call, Comprehension, Expression, Select } from './ast.ts';
import type { Checked } from './checker.ts';
import { listBaseCost, mapBaseCost, structBaseCost } from './cost.ts';
import { spend, spendOn } from './effort.ts';
import { CostExceeded, EvaluationError, noSuchOverload } from './failure.ts';
import type { Overload } from './functions.ts';
import { elementAt, find } from './library/operators.ts';
import { isOfType } from './runtime-type.ts';
import { List, Mapping, Optional, PlainList, PlainMap, typeNameOf } from './values.ts';
import type { Value } from './values.ts';

/** The state of one run of a program. */
export interface Frame {
  readonly variable: (name: string) => Value | undefined;
  /** The comprehension variables, by slot. An accumulator can hold the error from its last step. */
  readonly locals: (Value | EvaluationError)[];
  cost: number;
  readonly costMax: number;
}

export type Step = (frame: Frame) => Value;

/** The effort per evaluated node. It is needed because literals, `&&` and `?:` have no cost. */
const stepEffort = 0.1;
/** The effort of throwing and catching an error. */
const failureEffort = 30;

/** Compiles a checked expression into closures. Names are resolved once, here. */
export function plan(checked: Checked): { readonly run: Step; readonly slotCount: number } {
  const planner = new Planner(checked);
  const root = planner.plan(checked.root);
  const effort = planner.stepCount * stepEffort;
  const run: Step = (frame) => {
    spend(effort);
    return root(frame);
  };
  return { run, slotCount: planner.slotCount };
}

function charge(frame: Frame, cost: number): void {
  frame.cost += cost;
  if (frame.cost > frame.costMax) throw new CostExceeded();
}

class Planner {
  readonly #checked: Checked;
  /** The slots of the names in scope, innermost last. */
  readonly #scope: (readonly [name: string, slot: number])[] = [];
  slotCount = 0;
  stepCount = 0;

  constructor(checked: Checked) {
    this.#checked = checked;
  }

  plan(expression: Expression): Step {
    this.stepCount++;
    const constant = this.#checked.constants.get(expression);
    if (constant !== undefined) return () => constant;
    switch (expression.kind) {
      case 'literal': {
        const { value } = expression;
        return () => value;
      }
      case 'identifier':
        return this.#identifier(expression.name);
      case 'select':
        return this.#select(expression);
      case 'call':
        return this.#call(expression);
      case 'list': {
        const elements = expression.elements.map(({ value }) => this.plan(value));
        const optional = expression.elements.map(({ isOptional }) => isOptional);
        return (frame) => {
          const items: Value[] = [];
          for (const [index, element] of elements.entries()) {
            const value = unwrapOptional(element(frame), optional[index]!);
            if (value !== undefined) items.push(value);
          }
          charge(frame, listBaseCost);
          return new PlainList(items);
        };
      }
      case 'map': {
        const entries = expression.entries.map(({ key, value, isOptional }) => ({
          key: this.plan(key),
          value: this.plan(value),
          isOptional,
        }));
        return (frame) => {
          const pairs: [Value, Value][] = [];
          for (const { key, value, isOptional } of entries) {
            const name = key(frame);
            const item = unwrapOptional(value(frame), isOptional);
            if (item !== undefined) pairs.push([name, item]);
          }
          charge(frame, mapBaseCost);
          return new PlainMap(pairs);
        };
      }
      case 'struct': {
        const fields = expression.fields.map((field) => ({ ...field, step: this.plan(field.value) }));
        return (frame) => {
          const pairs: [Value, Value][] = [];
          for (const { name, step, isOptional } of fields) {
            const value = unwrapOptional(step(frame), isOptional);
            if (value !== undefined) pairs.push([name, value]);
          }
          charge(frame, structBaseCost);
          return new Struct(expression.name, pairs);
        };
      }
      case 'comprehension':
        return this.#comprehension(expression);
    }
  }

  #identifier(name: string): Step {
    const slot = this.#scope.findLast(([known]) => known === name)?.[1];
    if (slot === undefined) {
      return (frame) => {
        charge(frame, 1);
        const value = frame.variable(name);
        if (value === undefined) throw new EvaluationError(`no such attribute(s): ${name}`);
        return value;
      };
    }
    return (frame) => {
      charge(frame, 1);
      const value = frame.locals[slot]!;
      if (value instanceof EvaluationError) throw value;
      return value;
    };
  }

  #select({ operand, field, isTest }: Select): Step {
    const from = this.plan(operand);
    if (isTest) return (frame) => optionallySelected(from(frame), field).value !== undefined;
    return (frame) => {
      const container = from(frame);
      charge(frame, 1);
      return selected(container, field);
    };
  }

  #call(call: Call): Step {
    const { name, target, parameters } = call;
    const hasTarget = target !== undefined && !this.#checked.namespaced.has(call);
    const operands = hasTarget ? [target, ...parameters] : parameters;
    const steps = operands.map((operand) => this.plan(operand));
    const [first, second, third] = steps as [Step, Step, Step];
    switch (name) {
      case operators.and:
        return logicalStep(first, second, false);
      case operators.or:
        return logicalStep(first, second, true);
      case operators.conditional:
        return (frame) => (asBool(first(frame)) ? second(frame) : third(frame));
      case operators.notStrictlyFalse:
        return (frame) => {
          const value = attempt(first, frame);
          charge(frame, 1);
          return value !== false;
        };
      case operators.optionalSelect:
      case operators.optionalIndex:
        return (frame) => {
          const container = first(frame);
          const key = second(frame);
          charge(frame, 1);
          return optionallySelected(container, key);
        };
      case operators.index:
        return (frame) => {
          const container = first(frame);
          const key = second(frame);
          charge(frame, 1);
          return selected(container, key);
        };
      case 'or':
      case 'orValue':
        return (frame) => {
          const optional = first(frame);
          if (!(optional instanceof Optional)) return optional;
          if (optional.value === undefined) return second(frame);
          return name === 'or' ? optional : optional.value;
        };
    }
    return this.#dispatch(call, name, steps);
  }

  /**
   * Selects the overload at run time, because static types are not reliable: a list(int) can hold null or dyn
   * elements.
   */
  #dispatch(call: Call, name: string, steps: readonly Step[]): Step {
    const overloads = must(this.#checked.overloads.get(call), () => `no overloads were resolved for ${name}`);
    return (frame) => {
      const values = steps.map((step) => step(frame));
      const overload = overloads.find((one) => fits(one, values));
      if (overload === undefined) throw overloadError(name, values);
      return invoke(overload, values, frame);
    };
  }

  #comprehension(loop: Comprehension): Step {
    const range = this.plan(loop.range);
    const initial = this.plan(loop.initial);
    const accumulator = this.#open(loop.accumulator);
    const variable = this.#open(loop.variable);
    const second = loop.second === undefined ? undefined : this.#open(loop.second);
    const stepsBefore = this.stepCount;
    const condition = this.plan(loop.condition);
    const step = this.plan(loop.step);
    const effort = (this.stepCount - stepsBefore) * stepEffort;
    this.#scope.length -= second === undefined ? 1 : 2;
    const result = this.plan(loop.result);
    this.#scope.length -= 1;
    const grows = loop.initial.kind === 'list';
    return (frame) => {
      const { locals } = frame;
      const container = range(frame);
      const start = initial(frame);
      // A list accumulator grows in place, because nothing else can reference it yet.
      locals[accumulator] = grows ? new GrowingList() : start;
      for (const [first, value] of iterate(container, second !== undefined)) {
        spend(effort);
        locals[variable] = first;
        if (second !== undefined) locals[second] = value;
        if (condition(frame) !== true) break;
        locals[accumulator] = attempt(step, frame);
      }
      const folded = locals[accumulator];
      if (folded instanceof GrowingList) locals[accumulator] = new PlainList(folded.items);
      return result(frame);
    };
  }

  #open(name: string): number {
    const slot = this.slotCount++;
    this.#scope.push([name, slot]);
    return slot;
  }
}

/**
 * Evaluates `&&` (`decisive` is false) or `||` (true). An error in one operand is ignored if the other
 * determines the result.
 */
function logicalStep(first: Step, second: Step, decisive: boolean): Step {
  return (frame) => {
    const left = attempt(first, frame);
    if (left === decisive) return decisive;
    const right = attempt(second, frame);
    if (right === decisive) return decisive;
    for (const value of [left, right]) {
      if (value instanceof EvaluationError) throw value;
      if (typeof value !== 'boolean') throw noSuchOverload();
    }
    return !decisive;
  };
}

function attempt(step: Step, frame: Frame): Value | EvaluationError {
  try {
    return step(frame);
  } catch (error) {
    if (!(error instanceof EvaluationError)) throw error;
    spend(failureEffort);
    return error;
  }
}

function invoke(overload: Overload, values: readonly Value[], frame: Frame): Value {
  for (const value of values) spendOn(value);
  const result = overload.call(...values);
  charge(frame, overload.cost?.actual(values, result) ?? 1);
  return result;
}

function fits(overload: Overload, values: readonly Value[]): boolean {
  return overload.parameters.every((type, index) => isOfType(values[index]!, type));
}

function overloadError(name: string, values: readonly Value[]): EvaluationError {
  if (!/^\w/.test(name) || name.startsWith('_')) return noSuchOverload();
  return new EvaluationError(`no such overload: ${name}(${values.map(typeNameOf).join(', ')})`);
}

function asBool(value: Value): boolean {
  if (typeof value !== 'boolean') throw noSuchOverload();
  return value;
}

/** Unwraps an optional element. Returns undefined if it is empty. */
function unwrapOptional(value: Value, isOptional: boolean): Value | undefined {
  if (!isOptional) return value;
  if (!(value instanceof Optional)) throw noSuchOverload();
  return value.value;
}

function selected(container: Value, key: Value): Value {
  return container instanceof Optional ? optionallySelected(container, key) : elementAt(container, key);
}

function optionallySelected(container: Value, key: Value): Optional {
  const inner = container instanceof Optional ? container.value : container;
  return new Optional(inner === undefined ? undefined : find(inner, key));
}

function* iterate(container: Value, hasTwo: boolean): Iterable<readonly [first: Value, second: Value]> {
  if (container instanceof List) {
    for (let index = 0; index < container.length; index++) {
      const item = container.at(index);
      yield hasTwo ? [BigInt(index), item] : [item, null];
    }
  } else if (container instanceof Mapping) {
    for (const key of container.keys()) yield [key, hasTwo ? container.get(key)! : null];
  } else throw noSuchOverload();
}

class GrowingList extends PlainList {
  readonly #own: Value[];
  constructor() {
    const own: Value[] = [];
    super(own);
    this.#own = own;
  }
  override concat(other: List): List {
    this.#own.push(...other);
    return this;
  }
}

/** An object that an expression constructed. */
class Struct extends PlainMap {
  readonly #name: string;
  constructor(name: string, fields: Iterable<readonly [Value, Value]>) {
    super(fields);
    this.#name = name;
  }
  override get typeName(): string {
    return this.#name;
  }
}
