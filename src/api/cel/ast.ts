import type { Uint } from './values.ts';

/** A node of the syntax tree. `at` is the source offset that errors point to. */
export type Expression =
  | Literal
  | Identifier
  | Select
  | Call
  | ListExpression
  | MapExpression
  | StructExpression
  | Comprehension;

export interface Literal {
  readonly kind: 'literal';
  readonly at: number;
  readonly value: null | boolean | bigint | number | string | Uint8Array | Uint;
}

export interface Identifier {
  readonly kind: 'identifier';
  readonly at: number;
  readonly name: string;
}

/** `operand.field`, or `has(operand.field)` if `isTest` is set. */
export interface Select {
  readonly kind: 'select';
  readonly at: number;
  readonly operand: Expression;
  readonly field: string;
  readonly isTest: boolean;
}

/** `f(a)`, `target.f(a)`, or an operator under its name in `operators`. */
export interface Call {
  readonly kind: 'call';
  readonly at: number;
  readonly name: string;
  readonly target?: Expression;
  readonly parameters: readonly Expression[];
}

/** A list literal. An element prefixed with `?` is an optional, and is included only if it has a value. */
export interface ListExpression {
  readonly kind: 'list';
  readonly at: number;
  readonly elements: readonly { readonly value: Expression; readonly isOptional: boolean }[];
}

export interface MapExpression {
  readonly kind: 'map';
  readonly at: number;
  readonly entries: readonly {
    readonly key: Expression;
    readonly value: Expression;
    readonly isOptional: boolean;
  }[];
}

/** An object literal such as `Object.spec{replicas: 1}`. */
export interface StructExpression {
  readonly kind: 'struct';
  readonly at: number;
  readonly name: string;
  readonly fields: readonly {
    readonly at: number;
    readonly name: string;
    readonly value: Expression;
    readonly isOptional: boolean;
  }[];
}

/** A fold over a list or map. Every macro except has() expands to one. */
export interface Comprehension {
  readonly kind: 'comprehension';
  readonly at: number;
  readonly range: Expression;
  /** Bound to each list element or map key. If `second` is set, it is bound to each index or key. */
  readonly variable: string;
  /** Bound to each list element or map value. */
  readonly second?: string;
  readonly accumulator: string;
  readonly initial: Expression;
  readonly condition: Expression;
  readonly step: Expression;
  readonly result: Expression;
}

/** The function names of the operators, as they appear in errors. */
export const operators = {
  conditional: '_?_:_',
  and: '_&&_',
  or: '_||_',
  not: '!_',
  negate: '-_',
  equals: '_==_',
  notEquals: '_!=_',
  less: '_<_',
  lessEquals: '_<=_',
  greater: '_>_',
  greaterEquals: '_>=_',
  in: '@in',
  add: '_+_',
  subtract: '_-_',
  multiply: '_*_',
  divide: '_/_',
  modulo: '_%_',
  index: '_[_]',
  optionalIndex: '_[?_]',
  optionalSelect: '_?._',
  notStrictlyFalse: '@not_strictly_false',
  insert: 'cel.@mapInsert',
} as const;

/**
 * Bounds the lookup, which runs for every link of a selection chain. No declared name has this many parts.
 */
const namePartsMax = 16;

/** Returns `a.b.c` as a dotted name, if the expression consists only of identifiers and selections. */
export function qualifiedName(expression: Expression, partsMax = namePartsMax): string | undefined {
  if (expression.kind === 'identifier') return expression.name;
  if (expression.kind !== 'select' || expression.isTest || partsMax === 1) return undefined;
  const outer = qualifiedName(expression.operand, partsMax - 1);
  return outer === undefined ? undefined : `${outer}.${expression.field}`;
}
