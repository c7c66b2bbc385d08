import type { Uint } from './values.ts';

/** What the parser makes of a source. `at` is an offset in it: where errors point. */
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

/** `operand.field`; with `isTest` what `has(operand.field)` asks. */
export interface Select {
  readonly kind: 'select';
  readonly at: number;
  readonly operand: Expression;
  readonly field: string;
  readonly isTest: boolean;
}

/** `f(a)`, `target.f(a)`, and operators by their names in `operators`. */
export interface Call {
  readonly kind: 'call';
  readonly at: number;
  readonly name: string;
  readonly target?: Expression;
  readonly parameters: readonly Expression[];
}

/** An element after `?` is an optional value: it is there when the value is. */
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

/** `Object.spec{replicas: 1}` */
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

/** A loop that folds what it ranges over; every macro but has() becomes one. */
export interface Comprehension {
  readonly kind: 'comprehension';
  readonly at: number;
  readonly range: Expression;
  /** Elements of a list, keys of a map; with `second` indexes or keys. */
  readonly variable: string;
  /** Elements or values. */
  readonly second?: string;
  readonly accumulator: string;
  readonly initial: Expression;
  readonly condition: Expression;
  readonly step: Expression;
  readonly result: Expression;
}

/** Operators as functions, by the names under which errors speak of them. */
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

/** Each link of a chain is asked for its name, and nothing has a name of so many parts. */
const namePartsMax = 16;

/** `a.b.c` as a name, when it is nothing but names. */
export function qualifiedName(expression: Expression, partsMax = namePartsMax): string | undefined {
  if (expression.kind === 'identifier') return expression.name;
  if (expression.kind !== 'select' || expression.isTest || partsMax === 1) return undefined;
  const outer = qualifiedName(expression.operand, partsMax - 1);
  return outer === undefined ? undefined : `${outer}.${expression.field}`;
}
