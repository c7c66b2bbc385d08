import { operators } from './ast.ts';
import type { Call, Comprehension, Expression } from './ast.ts';
import { SyntaxIssue } from './issues.ts';

/**
 * Expands a macro call such as `has(a.b)` or `list.all(x, p)`, with one or two variables. The expansions
 * match cel-go's, so that types and costs do too. Other calls are returned unchanged.
 */
export function expandMacro(call: Call): Expression {
  const { name, target, parameters, at } = call;
  if (target === undefined) return name === 'has' && parameters.length === 1 ? presence(call) : call;
  const macro = Object.hasOwn(macros, name) ? macros[name]![parameters.length] : undefined;
  if (macro === undefined) return call;
  const [variables, expand] = macro;
  const [variable = '', second] = parameters.slice(0, variables).map(simpleName);
  if (variable === second) throw new SyntaxIssue(parameters[1]!.at, `duplicate variable name: ${second}`);
  const rest = parameters.slice(variables);
  return expand({ at, name, target, variable, ...(second === undefined ? {} : { second }), rest });
}

/** One invocation of a macro. */
interface MacroCall {
  readonly at: number;
  readonly name: string;
  readonly target: Expression;
  readonly variable: string;
  readonly second?: string;
  /** The arguments after the variables. */
  readonly rest: readonly Expression[];
}

/** The number of variables that a macro binds, and its expansion. */
type Macro = readonly [variables: 1 | 2, expand: (use: MacroCall) => Expression];

/** Macros by name and by number of arguments, including the variables. */
const macros: Readonly<Record<string, Readonly<Record<number, Macro>>>> = {
  all: { 2: [1, all], 3: [2, all] },
  exists: { 2: [1, exists], 3: [2, exists] },
  exists_one: { 2: [1, existsOne], 3: [2, existsOne] },
  existsOne: { 3: [2, existsOne] },
  map: { 2: [1, transformList], 3: [1, transformList] },
  filter: { 2: [1, filter] },
  transformList: { 3: [2, transformList], 4: [2, transformList] },
  transformMap: { 3: [2, transformMap], 4: [2, transformMap] },
  transformMapEntry: { 3: [2, transformMapEntry], 4: [2, transformMapEntry] },
  sortBy: { 2: [1, sortBy] },
  optMap: { 2: [1, optMap] },
  optFlatMap: { 2: [1, ifPresent] },
};

function all(use: MacroCall): Expression {
  const { at, rest } = use;
  return loop(use, literal(at, true), apply(at, operators.and, result(at), rest[0]!), {
    condition: apply(at, operators.notStrictlyFalse, result(at)),
  });
}

function exists(use: MacroCall): Expression {
  const { at, rest } = use;
  return loop(use, literal(at, false), apply(at, operators.or, result(at), rest[0]!), {
    condition: apply(at, operators.notStrictlyFalse, apply(at, operators.not, result(at))),
  });
}

function existsOne(use: MacroCall): Expression {
  const { at, rest } = use;
  const counted = apply(at, operators.add, result(at), literal(at, 1n));
  return loop(use, literal(at, 0n), when(at, rest[0], counted), {
    result: apply(at, operators.equals, result(at), literal(at, 1n)),
  });
}

/** Expands `map(x, t)`, `map(x, p, t)` and their two-variable forms. */
function transformList(use: MacroCall): Expression {
  const { at, rest } = use;
  return loop(use, emptyList(at), when(at, rest.at(-2), appended(at, rest.at(-1)!)));
}

function filter(use: MacroCall): Expression {
  const { at, variable, rest } = use;
  return loop(use, emptyList(at), when(at, rest[0], appended(at, named(at, variable))));
}

/** Computes the keys once, and sorts the list by them. */
function sortBy(use: MacroCall): Expression {
  const { at, target } = use;
  return { kind: 'call', at, name: '@sortByAssociatedKeys', target, parameters: [transformList(use)] };
}

function transformMap(use: MacroCall): Expression {
  const { at, variable, rest } = use;
  const inserted = apply(at, operators.insert, result(at), named(at, variable), rest.at(-1)!);
  return loop(use, emptyMap(at), when(at, rest.at(-2), inserted));
}

function transformMapEntry(use: MacroCall): Expression {
  const { at, rest } = use;
  return loop(
    use,
    emptyMap(at),
    when(at, rest.at(-2), apply(at, operators.insert, result(at), rest.at(-1)!)),
  );
}

function optMap(use: MacroCall): Expression {
  const { at, rest } = use;
  const value: Call = { kind: 'call', at, name: 'of', target: named(at, 'optional'), parameters: rest };
  return ifPresent({ ...use, rest: [value] });
}

/** Evaluates the body with the value of an optional target, or yields none if the target is empty. */
function ifPresent({ at, target, variable, rest }: MacroCall): Expression {
  const member = (name: string): Call => ({ kind: 'call', at, name, target, parameters: [] });
  const bound: Comprehension = {
    kind: 'comprehension',
    at,
    range: emptyList(at),
    variable: '#unused',
    accumulator: variable,
    initial: member('value'),
    condition: literal(at, false),
    step: named(at, variable),
    result: rest[0]!,
  };
  const none: Call = { kind: 'call', at, name: 'none', target: named(at, 'optional'), parameters: [] };
  return apply(at, operators.conditional, member('hasValue'), bound, none);
}

function presence({ parameters: [parameter], at }: Call): Expression {
  if (parameter?.kind !== 'select') throw new SyntaxIssue(at, 'invalid argument to has() macro');
  return { ...parameter, isTest: true };
}

function simpleName(expression: Expression): string {
  if (expression.kind !== 'identifier')
    throw new SyntaxIssue(expression.at, 'argument must be a simple name');
  return expression.name;
}

/** The name of the accumulator, which is not a valid identifier in source. */
const accumulator = '@result';

function loop(
  { at, target, variable, second }: MacroCall,
  initial: Expression,
  step: Expression,
  other: { readonly condition?: Expression; readonly result?: Expression } = {},
): Comprehension {
  return {
    kind: 'comprehension',
    at,
    range: target,
    variable,
    ...(second === undefined ? {} : { second }),
    accumulator,
    initial,
    condition: other.condition ?? literal(at, true),
    step,
    result: other.result ?? result(at),
  };
}

/** Yields `next` if the predicate holds, and otherwise the unchanged accumulator. */
function when(at: number, predicate: Expression | undefined, next: Expression): Expression {
  return predicate === undefined ? next : apply(at, operators.conditional, predicate, next, result(at));
}

function result(at: number): Expression {
  return named(at, accumulator);
}

function named(at: number, name: string): Expression {
  return { kind: 'identifier', at, name };
}

function appended(at: number, value: Expression): Expression {
  const one: Expression = { kind: 'list', at, elements: [{ value, isOptional: false }] };
  return apply(at, operators.add, result(at), one);
}

function emptyList(at: number): Expression {
  return { kind: 'list', at, elements: [] };
}

function emptyMap(at: number): Expression {
  return { kind: 'map', at, entries: [] };
}

function literal(at: number, value: boolean | bigint): Expression {
  return { kind: 'literal', at, value };
}

function apply(at: number, name: string, ...parameters: readonly Expression[]): Call {
  return { kind: 'call', at, name, parameters };
}
