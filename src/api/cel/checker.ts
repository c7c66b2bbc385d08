import { charge } from '../validation/work-budget.ts';
import { operators, qualifiedName } from './ast.ts';
import type {
  Call,
  Comprehension,
  Expression,
  ListExpression,
  MapExpression,
  Select,
  StructExpression,
} from './ast.ts';
import type { Environment } from './environment.ts';
import type { Overload } from './functions.ts';
import type { Issue } from './issues.ts';
import {
  bool,
  bytes,
  double,
  duration,
  dyn,
  errorType,
  int,
  isDynamic,
  isSameType,
  listOf,
  mapOf,
  nullType,
  opaque,
  optionalOf,
  string,
  Substitution,
  timestamp,
  typeOfType,
  typeText,
  uint,
} from './types.ts';
import type { Type } from './types.ts';
import { typeNameOfType } from './runtime-type.ts';
import { TypeValue, Uint } from './values.ts';

/** The result of type-checking an expression in an environment. */
export interface Checked {
  readonly root: Expression;
  readonly types: ReadonlyMap<Expression, Type>;
  /**
   * The candidate overloads of each call. There are several if the argument types are known only at run time.
   */
  readonly overloads: ReadonlyMap<Expression, readonly Overload[]>;
  /** Calls whose target is a namespace rather than a value, such as `sets.contains(a, b)`. */
  readonly namespaced: ReadonlySet<Expression>;
  /** Type names that are used as values. */
  readonly constants: ReadonlyMap<Expression, TypeValue>;
  /** The environment variables that the expression reads. */
  readonly variables: ReadonlySet<string>;
  /** All list and map literals except the arguments of format(), which may mix types. */
  readonly aggregates: readonly (ListExpression | MapExpression)[];
}

const namedTypes: ReadonlyMap<string, Type> = new Map(
  [nullType, bool, int, uint, double, string, bytes, timestamp, duration, listOf(dyn), mapOf(dyn, dyn)]
    .map((type): [string, Type] => [typeNameOfType(type), type])
    .concat([
      ['type', typeOfType(dyn)],
      ['optional_type', optionalOf(dyn)],
      ['net.IP', opaque('net.IP')],
      ['net.CIDR', opaque('net.CIDR')],
    ]),
);

/** The unification steps allowed per expression node. Typical nodes take a few dozen. */
const stepsPerExpressionMax = 500;
/** The charge to the work budget per node, which also covers planning and cost estimation. */
const workPerExpression = 2;

/**
 * Infers the type of every node, and appends type errors to `issues`.
 *
 * @throws SyntaxIssue
 */
export function check(root: Expression, environment: Environment, issues: Issue[]): Checked {
  const checker = new Checker(environment, issues);
  checker.check(root);
  return checker.finish(root);
}

class Checker {
  readonly #environment: Environment;
  readonly #issues: Issue[];
  readonly #substitution = new Substitution();
  readonly #types = new Map<Expression, Type>();
  readonly #overloads = new Map<Expression, readonly Overload[]>();
  readonly #namespaced = new Set<Expression>();
  readonly #constants = new Map<Expression, TypeValue>();
  readonly #variables = new Set<string>();
  readonly #aggregates: (ListExpression | MapExpression)[] = [];
  /** The scopes of the enclosing comprehensions, innermost last. */
  readonly #scopes: ReadonlyMap<string, Type>[] = [];
  /** The number of enclosing format() calls, whose list arguments may mix types. */
  #formatDepth = 0;

  constructor(environment: Environment, issues: Issue[]) {
    this.#environment = environment;
    this.#issues = issues;
  }

  finish(root: Expression): Checked {
    const types = new Map(
      Array.from(this.#types, ([expression, type]) => [expression, this.#substitution.resolve(type, true)]),
    );
    return {
      root,
      types,
      overloads: this.#overloads,
      namespaced: this.#namespaced,
      constants: this.#constants,
      variables: this.#variables,
      aggregates: this.#aggregates,
    };
  }

  check(expression: Expression): Type {
    charge(workPerExpression);
    this.#substitution.grant(stepsPerExpressionMax);
    const type = this.#typeOf(expression);
    this.#types.set(expression, type);
    const isAggregate = expression.kind === 'list' || expression.kind === 'map';
    if (isAggregate && this.#formatDepth === 0) this.#aggregates.push(expression);
    return type;
  }

  #typeOf(expression: Expression): Type {
    switch (expression.kind) {
      case 'literal':
        return literalType(expression.value);
      case 'identifier':
        return (
          this.#typeOfName(expression, expression.name) ??
          this.#report(expression.at, `undeclared reference to '${expression.name}' (in container '')`)
        );
      case 'select':
        return this.#select(expression);
      case 'call':
        return this.#call(expression);
      case 'list':
        return this.#list(expression);
      case 'map':
        return this.#map(expression);
      case 'struct':
        return this.#struct(expression);
      case 'comprehension':
        return this.#comprehension(expression);
    }
  }

  #report(at: number, message: string): Type {
    this.#issues.push({ at, message });
    return errorType;
  }

  /** Returns the type of a variable or of a type name used as a value. */
  #typeOfName(expression: Expression, name: string): Type | undefined {
    const local = this.#scopes.findLast((scope) => scope.has(name))?.get(name);
    if (local !== undefined) return local;
    if (Object.hasOwn(this.#environment.variables, name)) {
      this.#variables.add(name);
      return this.#environment.variables[name]!.type;
    }
    const type = namedTypes.get(name);
    if (type === undefined) return undefined;
    this.#constants.set(expression, new TypeValue(name));
    return typeOfType(type);
  }

  #select(select: Select): Type {
    const name = select.isTest ? undefined : qualifiedName(select);
    const constant = name === undefined ? undefined : this.#typeOfName(select, name);
    if (constant !== undefined) return constant;
    const operand = this.#resolved(this.check(select.operand));
    const type = this.#field(operand, select.field, select.at);
    return select.isTest ? bool : type;
  }

  /** Returns the type of a field. A field of an optional value is also optional. */
  #field(operand: Type, field: string, at: number): Type {
    const inner = unwrapOptional(operand);
    if (inner !== undefined) return optionalOf(this.#field(inner, field, at));
    switch (operand.kind) {
      case 'dyn':
      case 'error':
      case 'parameter':
        return dyn;
      case 'map':
        return operand.value;
      case 'object':
        return operand.fields.get(field) ?? this.#report(at, `undefined field '${field}'`);
      default:
        return this.#report(at, `type '${typeText(operand)}' does not support field selection`);
    }
  }

  #call(call: Call): Type {
    const { name, target, parameters, at } = call;
    if (name === operators.optionalSelect) return this.#optionalSelect(call);
    const formats = name === 'format' ? 1 : 0;
    this.#formatDepth += formats;
    const types = parameters.map((parameter) => this.check(parameter));
    this.#formatDepth -= formats;
    if (target === undefined) return this.#apply(call, name, types, false);
    const namespace = qualifiedName(target);
    const qualified = `${namespace}.${name}`;
    if (namespace !== undefined && Object.hasOwn(this.#environment.functions, qualified)) {
      this.#namespaced.add(call);
      return this.#apply(call, qualified, types, false);
    }
    const targetType = this.check(target);
    if (!Object.hasOwn(this.#environment.functions, name)) {
      return this.#report(at, `undeclared reference to '${name}' (in container '')`);
    }
    return this.#apply(call, name, [targetType, ...types], true);
  }

  #optionalSelect(call: Call): Type {
    const [operand, field] = call.parameters;
    const type = this.#resolved(this.check(operand!));
    this.check(field!);
    const name = field!.kind === 'literal' ? String(field!.value) : '';
    const found = this.#field(type, name, call.at);
    return unwrapOptional(found) === undefined ? optionalOf(found) : found;
  }

  /** Resolves the overloads of a call and returns their result type, or dyn if they differ. */
  #apply(call: Call, name: string, given: readonly Type[], isMember: boolean): Type {
    const { functions } = this.#environment;
    if (!Object.hasOwn(functions, name)) {
      return this.#report(call.at, `undeclared reference to '${name}' (in container '')`);
    }
    const candidates: Overload[] = [];
    let result: Type | undefined;
    for (const overload of functions[name]!) {
      if (overload.isMember !== isMember) continue;
      const [own, ...wanted] = this.#instantiate([overload.result, ...overload.parameters]);
      if (!this.#substitution.accepts(wanted, given)) continue;
      candidates.push(overload);
      const type = this.#resolved(own!);
      if (result === undefined) result = type;
      else if (!isSameType(result, type)) result = dyn;
    }
    if (result !== undefined) {
      this.#overloads.set(call, candidates);
      return result;
    }
    const shown = given.map((type) => typeText(this.#substitution.resolve(type, true)));
    const signature = isMember ? `${shown[0]}.(${shown.slice(1).join(', ')})` : `(${shown.join(', ')})`;
    return this.#report(call.at, `found no matching overload for '${name}' applied to '${signature}'`);
  }

  /** Replaces the type parameters of a signature with fresh ones. */
  #instantiate(types: readonly Type[]): readonly Type[] {
    const fresh = new Map<string, Type>();
    const replace = (type: Type): Type => {
      switch (type.kind) {
        case 'parameter': {
          return fresh.getOrInsertComputed(type.name, () => this.#substitution.newParameter());
        }
        case 'list':
          return listOf(replace(type.element));
        case 'map':
          return mapOf(replace(type.key), replace(type.value));
        case 'type':
          return typeOfType(replace(type.of));
        case 'opaque':
          return type.parameters.length === 0 ? type : { ...type, parameters: type.parameters.map(replace) };
        default:
          return type;
      }
    };
    return types.map(replace);
  }

  #list({ elements }: ListExpression): Type {
    let joined: Type | undefined;
    for (const { value, isOptional } of elements) {
      joined = this.#join(joined, this.#element(value, isOptional), value.at);
    }
    return listOf(joined ?? this.#substitution.newParameter());
  }

  #map({ entries }: MapExpression): Type {
    let keys: Type | undefined;
    let values: Type | undefined;
    for (const { key, value, isOptional } of entries) {
      keys = this.#join(keys, this.check(key), key.at);
      values = this.#join(values, this.#element(value, isOptional), value.at);
    }
    return mapOf(keys ?? this.#substitution.newParameter(), values ?? this.#substitution.newParameter());
  }

  /** Returns the type of an element, unwrapped if the element is optional. */
  #element(value: Expression, isOptional: boolean): Type {
    const type = this.check(value);
    if (!isOptional) return type;
    const resolved = this.#resolved(type);
    if (isDynamic(resolved)) return resolved;
    return (
      unwrapOptional(resolved) ??
      this.#report(
        value.at,
        `expected type '${typeText(optionalOf(resolved))}' but found '${typeText(resolved)}'`,
      )
    );
  }

  /** Unifies the type of the next element with that of the previous ones. */
  #join(previous: Type | undefined, next: Type, at: number): Type {
    if (previous === undefined) return next;
    if (this.#substitution.accepts([previous], [next])) return isDynamic(next) ? next : previous;
    if (this.#formatDepth > 0) return dyn;
    const [wanted, found] = [previous, next].map((type) => typeText(this.#substitution.resolve(type, true)));
    this.#report(at, `expected type '${wanted}' but found '${found}'`);
    return previous;
  }

  #struct({ name, fields, at }: StructExpression): Type {
    const type = this.#environment.findStruct?.(name);
    if (type === undefined) this.#report(at, `undeclared reference to '${name}' (in container '')`);
    for (const field of fields) {
      const given = this.#element(field.value, field.isOptional);
      if (type === undefined) continue;
      const wanted = type.fields.get(field.name);
      if (wanted === undefined) this.#report(field.at, `undefined field '${field.name}'`);
      else if (!this.#substitution.accepts([wanted], [given])) {
        const found = typeText(this.#resolved(given));
        this.#report(
          field.at,
          `expected type of field '${field.name}' is '${typeText(wanted)}' but provided type is '${found}'`,
        );
      }
    }
    return type ?? errorType;
  }

  #comprehension(loop: Comprehension): Type {
    const range = this.#resolved(this.check(loop.range));
    const accumulated = this.check(loop.initial);
    const [first, second] = this.#iterationTypes(range, loop);
    this.#scopes.push(new Map([[loop.accumulator, accumulated]]));
    const variables = new Map([[loop.variable, first]]);
    if (loop.second !== undefined) variables.set(loop.second, second);
    this.#scopes.push(variables);
    this.check(loop.condition);
    this.#assert(loop.condition, bool);
    this.check(loop.step);
    this.#assert(loop.step, accumulated);
    this.#scopes.pop();
    const result = this.check(loop.result);
    this.#scopes.pop();
    return result;
  }

  /** Returns the types of the iteration variables. */
  #iterationTypes(range: Type, { second, range: { at } }: Comprehension): readonly [Type, Type] {
    switch (range.kind) {
      case 'list':
        return second === undefined ? [range.element, dyn] : [int, range.element];
      case 'map':
        return [range.key, range.value];
      case 'dyn':
      case 'error':
      case 'parameter':
        return [dyn, dyn];
      default: {
        const what = `expression of type '${typeText(range)}'`;
        this.#report(at, `${what} cannot be range of a comprehension (must be list, map, or dynamic)`);
        return [errorType, errorType];
      }
    }
  }

  #assert(expression: Expression, wanted: Type): void {
    const given = this.#types.get(expression)!;
    if (this.#substitution.accepts([wanted], [given])) return;
    const [expected, found] = [this.#resolved(wanted), this.#resolved(given)].map(typeText);
    this.#report(expression.at, `expected type '${expected}' but found '${found}'`);
  }

  #resolved(type: Type): Type {
    return this.#substitution.resolve(type);
  }
}

/** Returns the element type of an optional, or undefined for other types. */
export function unwrapOptional(type: Type): Type | undefined {
  return type.kind === 'opaque' && type.name === 'optional_type' ? type.parameters[0] : undefined;
}

function literalType(value: unknown): Type {
  switch (typeof value) {
    case 'boolean':
      return bool;
    case 'bigint':
      return int;
    case 'number':
      return double;
    case 'string':
      return string;
    default:
      return value === null ? nullType : value instanceof Uint ? uint : bytes;
  }
}
