import { charge } from '../validation/work-budget.ts';
import { tooComplex } from './issues.ts';
import type { Duration, List, Mapping, Optional, Timestamp, TypeValue, Uint, Value } from './values.ts';

/** The static type of an expression. */
export type Type = SimpleType | ListType | MapType | ObjectType | OpaqueType | TypeType | Parameter;

export interface SimpleType {
  /**
   * `dyn` is known only at run time. `error` marks an expression that already has an error, and suppresses
   * further ones.
   */
  readonly kind:
    | 'dyn'
    | 'error'
    | 'null'
    | 'bool'
    | 'int'
    | 'uint'
    | 'double'
    | 'string'
    | 'bytes'
    | 'timestamp'
    | 'duration';
}

export interface ListType {
  readonly kind: 'list';
  readonly element: Type;
}

export interface MapType {
  readonly kind: 'map';
  readonly key: Type;
  readonly value: Type;
}

/** A type with declared fields. Object types are identified by name. */
export interface ObjectType {
  readonly kind: 'object';
  readonly name: string;
  readonly fields: ReadonlyMap<string, Type>;
}

/** A type that only functions can inspect, such as `kubernetes.Quantity` or `optional_type(int)`. */
export interface OpaqueType {
  readonly kind: 'opaque';
  readonly name: string;
  readonly parameters: readonly Type[];
}

/** The type of `int` in `type(x) == int`. */
export interface TypeType {
  readonly kind: 'type';
  readonly of: Type;
}

/** A type parameter, which stands for the same type throughout a signature. */
export interface Parameter {
  readonly kind: 'parameter';
  readonly name: string;
}

/**
 * A type whose values are represented as `V` in JavaScript. It gives function implementations typed
 * arguments.
 */
export type TypeOf<V extends Value> = Type & { readonly javaScript?: V };

export const dyn: TypeOf<Value> = { kind: 'dyn' };
export const errorType: Type = { kind: 'error' };
export const nullType: TypeOf<null> = { kind: 'null' };
export const bool: TypeOf<boolean> = { kind: 'bool' };
export const int: TypeOf<bigint> = { kind: 'int' };
export const uint: TypeOf<Uint> = { kind: 'uint' };
export const double: TypeOf<number> = { kind: 'double' };
export const string: TypeOf<string> = { kind: 'string' };
export const bytes: TypeOf<Uint8Array> = { kind: 'bytes' };
export const timestamp: TypeOf<Timestamp> = { kind: 'timestamp' };
export const duration: TypeOf<Duration> = { kind: 'duration' };
export const typeParameter = (name: string): TypeOf<Value> => ({ kind: 'parameter', name });
export const listOf = (element: Type): TypeOf<List> => ({ kind: 'list', element });
export const mapOf = (key: Type, value: Type): TypeOf<Mapping> => ({ kind: 'map', key, value });
export const typeOfType = (of: Type): TypeOf<TypeValue> => ({ kind: 'type', of });
export const opaque = <V extends Value>(name: string, ...parameters: readonly Type[]): TypeOf<V> => ({
  kind: 'opaque',
  name,
  parameters,
});
export const optionalOf = (value: Type): TypeOf<Optional> => opaque('optional_type', value);

/** Formats a type as errors print it: `map(string, list(int))`. */
export function typeText(type: Type): string {
  switch (type.kind) {
    case 'error':
      return '!error!';
    case 'list':
      return `list(${typeText(type.element)})`;
    case 'map':
      return `map(${typeText(type.key)}, ${typeText(type.value)})`;
    case 'type':
      return `type(${typeText(type.of)})`;
    case 'object':
    case 'parameter':
      return type.name;
    case 'opaque':
      return type.parameters.length === 0
        ? type.name
        : `${type.name}(${type.parameters.map(typeText).join(', ')})`;
    default:
      return type.kind;
  }
}

export function isSameType(a: Type, b: Type): boolean {
  return a === b || (a.kind === b.kind && typeText(a) === typeText(b));
}

export function isDynamic(type: Type): boolean {
  return type.kind === 'dyn' || type.kind === 'error';
}

/** The charge to the work budget per unification step. */
const workPerStep = 0.1;

/**
 * The current bindings of type parameters. Throws SyntaxIssue if unification takes more steps than were
 * granted.
 */
export class Substitution {
  readonly #bound = new Map<string, Type>();
  /** The bindings that the current call to `accepts` has replaced, for rollback. */
  readonly #replaced: (readonly [name: string, type: Type | undefined])[] = [];
  #fresh = 0;
  #stepsLeft = 0;

  /**
   * Allows more steps. A limit is needed because a type can double every few characters, as in `.map(a, {a:
   * a})`.
   */
  grant(steps: number): void {
    this.#stepsLeft += steps;
  }

  /** Returns a fresh type parameter. */
  newParameter(): Type {
    return typeParameter(`_var${this.#fresh++}`);
  }

  /**
   * Reports whether the `given` types are assignable to the `wanted` ones. The resulting bindings are kept
   * only on success.
   */
  accepts(wanted: readonly Type[], given: readonly Type[]): boolean {
    this.#replaced.length = 0;
    if (wanted.length === given.length && wanted.every((type, index) => this.#accepts(type, given[index]!))) {
      return true;
    }
    for (const [name, type] of this.#replaced.toReversed()) {
      if (type === undefined) this.#bound.delete(name);
      else this.#bound.set(name, type);
    }
    return false;
  }

  /** Substitutes the bound parameters in `type`. With `isFinal`, unbound ones become dyn. */
  resolve(type: Type, isFinal = false): Type {
    this.#step();
    switch (type.kind) {
      case 'parameter': {
        const bound = this.#bound.get(type.name);
        if (bound !== undefined) return this.resolve(bound, isFinal);
        return isFinal ? dyn : type;
      }
      case 'list':
        return listOf(this.resolve(type.element, isFinal));
      case 'map':
        return mapOf(this.resolve(type.key, isFinal), this.resolve(type.value, isFinal));
      case 'type':
        return typeOfType(this.resolve(type.of, isFinal));
      case 'opaque':
        if (type.parameters.length === 0) return type;
        return opaque(type.name, ...type.parameters.map((parameter) => this.resolve(parameter, isFinal)));
      default:
        return type;
    }
  }

  #step(): void {
    charge(workPerStep);
    if (--this.#stepsLeft < 0) throw tooComplex();
  }

  #set(name: string, type: Type): void {
    this.#replaced.push([name, this.#bound.get(name)]);
    this.#bound.set(name, type);
  }

  #accepts(a: Type, b: Type): boolean {
    this.#step();
    if (b.kind === 'parameter') {
      const bound = this.#bind(b.name, a);
      if (bound !== undefined) return bound;
    }
    if (a.kind === 'parameter') return this.#bind(a.name, b) ?? false;
    if (isDynamic(a) || isDynamic(b)) return true;
    if (a.kind === 'null' || b.kind === 'null') return isNullable(a) && isNullable(b);
    if (a.kind !== b.kind) return false;
    switch (a.kind) {
      case 'list':
        return this.#accepts(a.element, (b as ListType).element);
      case 'map':
        return this.#accepts(a.key, (b as MapType).key) && this.#accepts(a.value, (b as MapType).value);
      case 'object':
        return a.name === (b as ObjectType).name;
      case 'opaque': {
        const other = b as OpaqueType;
        if (a.name !== other.name || a.parameters.length !== other.parameters.length) return false;
        return a.parameters.every((parameter, index) => this.#accepts(parameter, other.parameters[index]!));
      }
      default:
        return true;
    }
  }

  /** Binds a parameter to `type`. Returns undefined if it is unbound and occurs in `type`. */
  #bind(name: string, type: Type): boolean | undefined {
    const known = this.#bound.get(name);
    if (known !== undefined) {
      if (!this.#accepts(type, known)) return false;
      // A dyn value widens the binding to dyn.
      if (isDynamic(type)) this.#set(name, type);
      return true;
    }
    if (type.kind === 'parameter' && type.name === name) return true;
    if (this.#mentions(type, name)) return undefined;
    this.#set(name, type);
    return true;
  }

  #mentions(type: Type, name: string): boolean {
    this.#step();
    switch (type.kind) {
      case 'parameter': {
        const bound = this.#bound.get(type.name);
        return type.name === name || (bound !== undefined && this.#mentions(bound, name));
      }
      case 'list':
        return this.#mentions(type.element, name);
      case 'map':
        return this.#mentions(type.key, name) || this.#mentions(type.value, name);
      case 'opaque':
        return type.parameters.some((parameter) => this.#mentions(parameter, name));
      case 'type':
        return this.#mentions(type.of, name);
      default:
        return false;
    }
  }
}

/** Reports whether null is assignable to the type. */
function isNullable({ kind }: Type): boolean {
  return ['null', 'object', 'opaque', 'timestamp', 'duration'].includes(kind);
}
