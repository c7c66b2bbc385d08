import { must } from '../../base/assert.ts';
import { operators } from './ast.ts';
import type { Call, Comprehension, Expression, Select } from './ast.ts';
import type { Checked } from './checker.ts';
import {
  exactly,
  listBaseCost,
  mapBaseCost,
  plus,
  structBaseCost,
  times,
  union,
  unitCost,
  unknownRange,
} from './cost.ts';
import type { Range, Sized } from './cost.ts';
import type { Declaration, Environment } from './environment.ts';
import type { Type } from './types.ts';
import { sizeOf } from './values.ts';

/**
 * Estimates the cost of a program from the maximum sizes of its variables. The result equals that of cel-go's
 * coster.
 */
export function estimateCost(checked: Checked, environment: Environment): Range {
  return new Estimator(checked, environment).cost(checked.root);
}

/** The sizes of the keys and values of a list or map. */
interface Parts {
  readonly key: Range;
  readonly value: Range;
}

/** The part of a variable that an expression refers to, which may be undeclared. */
interface Trace {
  readonly declaration: Declaration | undefined;
}

interface Local {
  readonly trace: Trace | undefined;
  readonly size: Range | undefined;
  readonly parts: Parts | undefined;
}

const nothing = exactly(0);
const one = exactly(1);

class Estimator {
  readonly #checked: Checked;
  readonly #environment: Environment;
  readonly #traces = new Map<Expression, Trace>();
  readonly #sizes = new Map<Expression, Range>();
  readonly #parts = new Map<Expression, Parts>();
  readonly #locals = new Map<string, Local[]>();

  constructor(checked: Checked, environment: Environment) {
    this.#checked = checked;
    this.#environment = environment;
  }

  cost(expression: Expression): Range {
    switch (expression.kind) {
      case 'literal':
        return nothing;
      case 'identifier': {
        const local = this.#local(expression.name);
        const { variables, untraced } = this.#environment;
        const declared = Object.hasOwn(variables, expression.name) ? variables[expression.name] : untraced;
        const trace = local === undefined ? { declaration: declared } : local.trace;
        if (trace !== undefined) this.#traces.set(expression, trace);
        return one;
      }
      case 'select':
        return this.#select(expression);
      case 'call':
        return this.#call(expression);
      case 'list': {
        const costs = expression.elements.map(({ value }) => this.cost(value));
        const sizes = expression.elements.map(({ value }) => this.#sizeOrUnknown(value));
        this.#parts.set(expression, { key: one, value: unionOf(sizes) });
        return costs.reduce(plus, exactly(listBaseCost));
      }
      case 'map': {
        const costs = expression.entries.map(({ key, value }) => plus(this.cost(key), this.cost(value)));
        const keys = expression.entries.map(({ key }) => this.#sizeOrUnknown(key));
        const values = expression.entries.map(({ value }) => this.#sizeOrUnknown(value));
        this.#parts.set(expression, { key: unionOf(keys), value: unionOf(values) });
        return costs.reduce(plus, exactly(mapBaseCost));
      }
      case 'struct':
        return expression.fields.map(({ value }) => this.cost(value)).reduce(plus, exactly(structBaseCost));
      case 'comprehension':
        return expression.accumulator.startsWith('@') ? this.#loop(expression) : this.#binding(expression);
    }
  }

  #select(select: Select): Range {
    if (this.#checked.constants.has(select)) {
      this.#traces.set(select, { declaration: this.#environment.untraced });
      return one;
    }
    const cost = this.cost(select.operand);
    if (select.isTest) return cost;
    this.#traces.set(
      select,
      this.#below(select.operand, ({ fields }) => fields?.get(select.field)),
    );
    const { kind } = this.#typeOf(select.operand);
    return kind === 'map' || kind === 'object' || kind === 'parameter' ? plus(cost, one) : cost;
  }

  #call(call: Call): Range {
    const { name, target, parameters } = call;
    if (name === 'dyn') {
      const cost = this.cost(parameters[0]!);
      this.#copy(call, parameters[0]!);
      return plus(cost, one);
    }
    const hasTarget = target !== undefined && !this.#checked.namespaced.has(call);
    const operands = hasTarget ? [target, ...parameters] : parameters;
    const costs = operands.map((operand) => this.cost(operand));
    switch (name) {
      case operators.and:
      case operators.or:
        // The right operand may be short-circuited.
        return { min: costs[0]!.min, max: plus(costs[0]!, costs[1]!).max };
      case operators.conditional:
        return this.#conditional(call, costs);
      case operators.optionalSelect:
        return costs.reduce(plus, one);
    }
    const sized = operands.map((operand) => this.#sized(operand));
    let cost: Range | undefined;
    let size: Range | undefined;
    for (const { cost: own = unitCost } of this.#checked.overloads.get(call) ?? []) {
      const estimate = own.estimate(sized);
      cost = cost === undefined ? estimate.cost : union(cost, estimate.cost);
      if (estimate.size !== undefined) size = size === undefined ? estimate.size : union(size, estimate.size);
    }
    if (name === operators.index) {
      this.#traces.set(
        call,
        this.#below(parameters[0]!, ({ element }) => element),
      );
      size ??= this.#partsOf(parameters[0]!)?.value;
    }
    if (name === operators.add) this.#joinParts(call, parameters);
    if (size !== undefined) this.#sizes.set(call, size);
    return costs.reduce(plus, cost ?? nothing);
  }

  #conditional(call: Call, [condition, yes, no]: readonly Range[]): Range {
    const [, first, second] = call.parameters;
    this.#sizes.set(call, union(this.#sizeOrUnknown(first!), this.#sizeOrUnknown(second!)));
    this.#joinParts(call, [first!, second!]);
    return plus(condition!, union(yes!, no!));
  }

  #joinParts(call: Call, [first, second]: readonly Expression[]): void {
    const [a, b] = [this.#partsOf(first!), this.#partsOf(second!)];
    if (a === undefined || b === undefined) return;
    this.#parts.set(call, { key: union(a.key, b.key), value: union(a.value, b.value) });
  }

  #loop(loop: Comprehension): Range {
    const before = plus(this.cost(loop.range), this.cost(loop.initial));
    this.#push(loop.accumulator, {
      trace: this.#traces.get(loop.initial),
      size: this.#size(loop.initial),
      parts: this.#partsOf(loop.initial),
    });
    const key = this.#iterated(loop.range, 'key');
    const value = this.#iterated(loop.range, 'value');
    const isList = this.#typeOf(loop.range).kind === 'list';
    if (loop.second === undefined) this.#push(loop.variable, isList ? value : key);
    else {
      this.#push(loop.variable, key);
      this.#push(loop.second, value);
    }
    const each = plus(this.cost(loop.condition), this.cost(loop.step));
    this.#pop(loop.variable);
    if (loop.second !== undefined) this.#pop(loop.second);
    const after = this.cost(loop.result);
    this.#pop(loop.accumulator);
    const count = this.#sizeOrUnknown(loop.range);
    if (loop.initial.kind === 'literal') this.#sizes.set(loop, this.#sizeOrUnknown(loop.initial));
    else {
      this.#sizes.set(loop, count);
      const parts = this.#partsOf(loop.step);
      if (parts !== undefined) this.#parts.set(loop, parts);
    }
    return plus(plus(before, after), times(count, each));
  }

  /** Estimates a comprehension that only binds a name, as optMap() generates. */
  #binding(loop: Comprehension): Range {
    const before = plus(this.cost(loop.range), this.cost(loop.initial));
    this.#push(loop.accumulator, {
      trace: this.#traces.get(loop.initial),
      size: this.#size(loop.initial),
      parts: this.#partsOf(loop.initial),
    });
    const after = this.cost(loop.result);
    this.#pop(loop.accumulator);
    this.#copy(loop, loop.result);
    return plus(before, after);
  }

  #iterated(range: Expression, part: keyof Parts): Local {
    return {
      trace: this.#below(range, ({ key, element }) => (part === 'key' ? key : element)),
      size: this.#partsOf(range)?.[part],
      parts: undefined,
    };
  }

  #below(whole: Expression, part: (declaration: Declaration) => Declaration | undefined): Trace {
    const trace = this.#traces.get(whole);
    if (trace === undefined) return { declaration: this.#environment.untraced };
    return { declaration: trace.declaration && part(trace.declaration) };
  }

  #sized(expression: Expression): Sized {
    const type = this.#typeOf(expression);
    return {
      type,
      size: this.#sizeOrUnknown(expression),
      elementSize: () => sizeOfDeclared(this.#traces.get(expression)?.declaration?.element) ?? unknownRange,
      ...(expression.kind === 'literal' && { literal: expression.value }),
    };
  }

  #sizeOrUnknown(expression: Expression): Range {
    return this.#size(expression) ?? unknownRange;
  }

  #size(expression: Expression): Range | undefined {
    const known = this.#sizes.get(expression);
    if (known !== undefined) return known;
    if (expression.kind === 'literal') return exactly(sizeOf(expression.value));
    if (expression.kind === 'list') return exactly(expression.elements.length);
    if (expression.kind === 'map') return exactly(expression.entries.length);
    const declared = sizeOfDeclared(this.#traces.get(expression)?.declaration);
    if (declared !== undefined) return declared;
    if (isScalar(this.#typeOf(expression))) return one;
    return expression.kind === 'identifier' ? this.#local(expression.name)?.size : undefined;
  }

  #partsOf(expression: Expression): Parts | undefined {
    const known = this.#parts.get(expression);
    if (known !== undefined || expression.kind !== 'identifier') return known;
    return this.#local(expression.name)?.parts;
  }

  #copy(to: Expression, from: Expression): void {
    const size = this.#size(from);
    const parts = this.#partsOf(from);
    if (size !== undefined) this.#sizes.set(to, size);
    if (parts !== undefined) this.#parts.set(to, parts);
  }

  #typeOf(expression: Expression): Type {
    return must(this.#checked.types.get(expression), 'expression has no type');
  }

  #local(name: string): Local | undefined {
    return this.#locals.get(name)?.at(-1);
  }

  #push(name: string, local: Local): void {
    this.#locals.getOrInsert(name, []).push(local);
  }

  #pop(name: string): void {
    must(this.#locals.get(name)).pop();
  }
}

/** Returns the union of the ranges. */
function unionOf(ranges: readonly Range[]): Range {
  return ranges.length === 0 ? nothing : ranges.reduce(union);
}

/** A declaration without a size counts as zero, as in Kubernetes. */
function sizeOfDeclared(declaration: Declaration | undefined): Range | undefined {
  return declaration === undefined ? undefined : { min: 0, max: declaration.maxSize ?? 0 };
}

function isScalar(type: Type): boolean {
  if (type.kind === 'opaque') return type.name === 'optional_type' && isScalar(type.parameters[0]!);
  return ['bool', 'double', 'duration', 'int', 'timestamp', 'uint'].includes(type.kind);
}
