import type { Cost } from './cost.ts';
import type { Type } from './types.ts';
import type { Value } from './values.ts';

/** One signature of a function, with its implementation. */
export interface Overload {
  /** True if it is called as `first.name(others)`. */
  readonly isMember: boolean;
  readonly parameters: readonly Type[];
  readonly result: Type;
  /**
   * The implementation. Its arguments have the declared parameter types.
   *
   * @throws EvaluationError
   */
  call(this: void, ...parameters: readonly Value[]): Value;
  /** Defaults to 1. */
  readonly cost?: Cost;
}

/** Functions by name. */
export type Library = Readonly<Record<string, readonly Overload[]>>;

type JavaScriptOf<T> = T extends { readonly javaScript?: infer V extends Value } ? V : Value;
type Implementation<P extends readonly Type[]> = (
  ...parameters: { [K in keyof P]: JavaScriptOf<P[K]> }
) => Value;

/** Defines an overload that is called as `target.name(…)`. The target is the first parameter. */
export function member<const P extends readonly Type[]>(
  parameters: P,
  result: Type,
  call: Implementation<P>,
  cost?: Cost,
): Overload {
  return { ...global(parameters, result, call, cost), isMember: true };
}

/** Defines an overload that is called as `name(…)`. */
export function global<const P extends readonly Type[]>(
  parameters: P,
  result: Type,
  call: Implementation<P>,
  cost?: Cost,
): Overload {
  return {
    isMember: false,
    parameters,
    result,
    // The cast is safe because the planner checks the argument types before each call.
    call: call as unknown as Overload['call'],
    ...(cost === undefined ? {} : { cost }),
  };
}

/** Merges libraries. A function can have overloads in several of them. */
export function mergeLibraries(libraries: readonly Library[]): Library {
  const merged: Record<string, readonly Overload[]> = {};
  for (const library of libraries) {
    for (const [name, overloads] of Object.entries(library)) {
      merged[name] = [...(merged[name] ?? []), ...overloads];
    }
  }
  return merged;
}
